// The dialog in which a person confirms a write.
import { get } from "./api.js";
import { $, visible } from "./dom.js";
import { childOf, link, parentOf } from "./views.js";

const dialog = $("dialog");
let pending = null;

export function ask(request) {
  const { route, path, generation } = request,
    fields = dialog.querySelector("form").elements;
  const verb = { put: generation ? "Save" : "Create", delete: "Delete", revoke: "Revoke" }[route];
  const question = {
    Save: "Edit",
    Create: "New node in",
    Delete: "Delete",
    Revoke: "Take the lock from the holder of",
  }[verb];
  pending = request;
  $("#question").textContent = `${question} ${visible(path)}`;
  $("dialog .primary").textContent = verb;
  $("dialog [role=alert]").textContent = "";
  fields.name.parentNode.hidden = !(fields.name.required = verb === "Create");
  fields.content.parentNode.hidden = route !== "put";
  fields.name.value = "";
  fields.content.value = request.content ?? "";
  dialog.showModal();
}

export async function send(fields) {
  const { route, generation, sequencer } = pending;
  const path = generation === 0 ? childOf(pending.path, fields.name.value) : pending.path;
  try {
    await get(
      route,
      { path, generation },
      { method: "POST", body: sequencer ?? fields.content.value },
    );
  } catch (error) {
    $("dialog [role=alert]").textContent = error.message;
    return;
  }
  dialog.close();
  if (route !== "revoke")
    location.hash = link("tree", { path: route === "delete" ? parentOf(path) : path });
}
