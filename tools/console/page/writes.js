// The dialog in which a person confirms a write, and the notices that follow a write to its outcome.
//
// A write is what a view's button names (see `action` in views.js), with the draft. Its answer
// touches the dialog only while the dialog still shows that write.
import { call } from "./api.js";
import { $, h, update, visible } from "./dom.js";
import { childOf, content, link } from "./views.js";

const NOTICE_MS = 4000; // for a success that the person has waited for
const KINDS = {
  Save: { route: "put", question: "Edit", doing: "Saving", done: "saved" },
  Create: { route: "put", question: "New node in", doing: "Creating", done: "created" },
  Delete: { route: "delete", question: "Delete", doing: "Deleting", done: "deleted" },
  Revoke: { route: "revoke", question: "Revoke the lock", doing: "Revoking", done: "revoked" },
};
const UNCERTAIN = ["MAYBE_APPLIED", "JEOPARDY", "EXPIRED", "INTERNAL", "STOPPED"];

const dialog = $("dialog"),
  fields = $("dialog form").elements;
const notices = new Set(); // of writes
let asked = null; // the write in the dialog, or the last one there

const isAsked = (write) => dialog.open && write === asked;
const targetOf = (write) =>
  write.verb === "Create" ? childOf(write.path, write.name) : write.path;

function button(label, act) {
  const element = h("button", label);
  element.onclick = act;
  return element;
}

function dismiss(write) {
  notices.delete(write);
  showNotices();
}

// A notice's element lasts until its write moves on, so that another's answer takes no focus away.
function notify(write, tone, text, ...buttons) {
  write.notice = h(`div.notice.${tone}`, h("span", text), buttons);
  notices.add(write);
  showNotices();
}

function showNotices() {
  const wanted = [...notices].map((write) => write.notice);
  for (const old of [...$("#notices").children]) if (!wanted.includes(old)) old.remove();
  $("#notices").append(...wanted.filter((notice) => !notice.isConnected));
}

function showDialog() {
  const { verb, isPending, failure, theirs } = asked;
  $("dialog .primary").textContent = isPending ? `${KINDS[verb].doing}…` : verb;
  $("dialog .primary").ariaDisabled = fields.name.readOnly = fields.content.readOnly = !!isPending;
  $("dialog [data-action=cancel]").textContent = isPending ? "Close" : "Cancel";
  $("#pending").hidden = !isPending;
  $("#failure").textContent = failure ?? "";
  update($("#theirs"), theirs ? [h("div", "The value in the cell"), content(theirs)].flat() : []);
}

export function ask(write) {
  const { route, question } = KINDS[write.verb];
  // An earlier success must not pass for the outcome of this write.
  for (const earlier of notices) if (!earlier.isPending && !earlier.failure) dismiss(earlier);
  asked = write;
  dismiss(write);
  $("#question").textContent = `${question} ${visible(write.path)}`;
  $("#explanation").textContent = write.explanation ?? "";
  fields.name.parentNode.hidden = !(fields.name.required = write.verb === "Create");
  fields.content.parentNode.hidden = route !== "put";
  fields.name.value = write.name ?? "";
  fields.content.value = write.content ?? "";
  showDialog();
  dialog.showModal();
}

// Says what has happened. After a conflict, it aims the write at the node as it is now.
async function explain(write, { error, text }) {
  const { verb } = write,
    path = visible(targetOf(write)),
    { done } = KINDS[verb];
  if (UNCERTAIN.includes(error)) return `It is unknown whether ${path} was ${done}: ${text}`;
  const lead = `${path} was not ${done}`;
  if (error === "STALE_SEQUENCER") return `${lead}, because that holder no longer has the lock.`;
  if (error === "NODE_EXISTS" && verb === "Create") return `${lead}, because it exists already.`;
  if (verb === "Create" || !["BAD_GENERATION", "NODE_EXISTS", "NO_NODE"].includes(error))
    return `${lead}: ${text}`;
  const node = await call("node", { path: write.path });
  if (node.error === "NO_NODE" && verb === "Save") {
    write.generation = 0;
    return `${lead}, because somebody has deleted it. Save again to create it with your value.`;
  }
  if (node.error === "NO_NODE") return `${path} is gone already.`;
  const conflict = `${lead}, because it has changed meanwhile.`;
  if (node.error) return `${conflict} Its value cannot be read: ${node.text}`;
  [write.theirs, write.generation] = [node, node.content_generation];
  return `${conflict} ${verb} again to ${verb === "Save" ? "overwrite it with your value" : "delete it anyway"}.`;
}

export async function send() {
  const write = asked,
    { route, doing, done } = KINDS[write.verb];
  if (write.isPending) return;
  [write.name, write.content] = [fields.name.value, fields.content.value];
  const path = targetOf(write),
    body = write.sequencer ?? write.content.replaceAll("\n", write.lineEnd ?? "\n");
  Object.assign(write, { isPending: true, failure: null, theirs: null });
  showDialog();
  notify(write, "info", `${doing} ${visible(path)}… The cell has not answered yet.`);
  const answer = await call(
    route,
    { path, generation: write.generation },
    { method: "POST", body },
  );
  write.failure = answer.error ? await explain(write, answer) : null;
  write.isPending = false;
  const close = button("Dismiss", () => dismiss(write));
  if (!write.failure) {
    notify(write, "good", `${visible(path)} was ${done}.`, close);
    if (!isAsked(write)) return;
    dialog.close();
    setTimeout(dismiss, NOTICE_MS, write);
    if (write.verb === "Create") location.hash = link("tree", { path });
    else if (write.next) location.hash = write.next;
  } else if (isAsked(write)) {
    dismiss(write);
    showDialog();
    $("#failure").focus(); // a repeated Enter must not overwrite what nobody has read
  } else {
    const reopen = button("Reopen", () => ask(write));
    notify(write, "bad", write.failure, reopen, close);
  }
}
