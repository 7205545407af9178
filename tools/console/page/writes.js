// The dialog in which a person confirms a write, and the notices that follow a write to its outcome.
//
// A write is what a view's button names (see `action` in views.js), with the draft. Its answer
// touches the dialog only while the dialog still shows that write.
import { call } from "./api.js";
import { $, h, update, visible } from "./dom.js";
import { childOf, content, link } from "./views.js";

const NOTICE_MS = 4000; // for a success that the person has waited for
const LOOK_MS = 500; // between two looks at a lock that is being revoked
const KINDS = {
  Save: { route: "put", question: "Edit", doing: "Saving", done: "saved" },
  Create: { route: "put", question: "New node in", doing: "Creating", done: "created" },
  Delete: { route: "delete", question: "Delete", doing: "Deleting", done: "deleted" },
  Revoke: { route: "revoke", question: "Revoke the lock", doing: "Revoking", done: "revoked" },
  "Put back": {
    route: "revert",
    question: "Put back an old value of",
    doing: "Putting back",
    done: "put back",
  },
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
  const { verb, isPending, failure, theirs, earlier } = asked;
  $("dialog .primary").textContent = isPending ? `${KINDS[verb].doing}…` : verb;
  $("dialog .primary").ariaDisabled = fields.name.readOnly = fields.content.readOnly = !!isPending;
  $("dialog [data-action=cancel]").textContent = isPending ? "Close" : "Cancel";
  $("#pending").hidden = !isPending;
  $("#failure").textContent = failure ?? "";
  const shown = (title, value) => (value ? [h("div", title), content(value)].flat() : []);
  update($("#theirs"), [
    ...shown("The value in the cell", theirs),
    ...shown("The value to put back", earlier),
  ]);
}

// The person confirms with both whole values in view. Returns false if they cannot be shown.
async function readBothValues(write) {
  const { path, revision } = write;
  const [node, earlier] = await Promise.all([
    call("node", { path }),
    call("earlier", { path, after: revision }),
  ]);
  const isGone = node.error === "NO_NODE";
  write.failure =
    earlier.text ??
    (isGone
      ? null
      : (node.text ?? (node.ephemeral ? "the node now belongs to a running program" : null)));
  if (write.failure) {
    notify(
      write,
      "bad",
      `${visible(path)} cannot be put back: ${write.failure}`,
      button("Dismiss", () => dismiss(write)),
    );
    return false;
  }
  write.explanation = isGone ? "The node does not exist now, and will be created." : "";
  Object.assign(write, {
    earlier,
    theirs: !isGone && node,
    generation: node.content_generation ?? 0,
  });
  return !dialog.open;
}

export async function ask(write) {
  if (write.verb === "Put back" && !write.earlier && !(await readBothValues(write))) return;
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
  if (node.error === "NO_NODE" && verb === "Save" && write.isLive)
    return `${lead}, because it has gone with the program that it belonged to.`;
  if (node.error === "NO_NODE" && verb !== "Delete") {
    write.generation = 0;
    return `${lead}, because somebody has deleted it. ${verb} again to create it with your value.`;
  }
  if (node.error === "NO_NODE") return `${path} is gone already.`;
  const conflict = `${lead}, because it has changed meanwhile.`;
  if (node.error) return `${conflict} Its value cannot be read: ${node.text}`;
  [write.theirs, write.generation] = [node, node.content_generation];
  write.isLive = node.ephemeral || node.transient;
  return `${conflict} ${verb} again to ${verb === "Delete" ? "delete it anyway" : "overwrite it with your value"}.`;
}

// The cell accepts a revocation at once, but the holder keeps the lock while it ends its work.
async function awaitPassing(write) {
  const { path, sequencer } = write;
  for (let isTold = false; ; isTold = true) {
    const { error, locks } = await call("node", { path });
    if (error ? error === "NO_NODE" : locks[0]?.sequencer !== sequencer) return;
    if (!isTold) {
      if (isAsked(write)) dialog.close();
      const text = `${visible(path)} is being revoked. Its holder keeps the lock until it has ended its work, or its lease ends.`;
      notify(write, "info", text);
    }
    await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
  }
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
    { path, generation: write.generation, after: write.revision },
    { method: "POST", body },
  );
  write.failure = answer.error ? await explain(write, answer) : null;
  if (!write.failure && write.verb === "Revoke") await awaitPassing(write);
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
