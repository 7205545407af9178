// Keeps the page current while it is visible, says when it is not, and handles keys and links.
//
// Three loops ask the console, and none waits for another: the ping tells whether the cell answers,
// the pulse has the cell's status, and the view reads what it shows. A timer that waits for nothing
// judges their ages. No loop gives up a slow request, so a slow cell or a long listing only makes
// the data older.
import { call, get } from "./api.js";
import { CHART_MS_MAX } from "./charts.js";
import { $, h, plural, span, update, visible } from "./dom.js";
import { link, parentOf, views } from "./views.js";
import { ask, send } from "./writes.js";

const REFRESH_MS = 1000,
  JUDGE_MS = 200,
  SILENCE_MS = 2500, // without an answer to a ping; then the cell is unreachable
  OLD_MS = 4000, // then data is marked with its age even if the cell answers
  LOADING_MS = 1000; // then the previous view gives way although the next one has no data
const main = $("main"),
  dialog = $("dialog");
const state = {
  view: "overview",
  query: {},
  pulse: null, // null while the cell's status is unknown
  samples: [],
  root: null, // it comes with the first pulse
  writable: false,
  paused: false,
};
let heardAt = Date.now(),
  pulseAt = 0,
  movedAt = 0,
  consoleFailure = "",
  readFailure = "",
  reading = null, // aborts the view's reads
  drawn = {}; // the hash, view and time of the data in `main`; empty if it has none

// ---- saying how current the page is ----

const isCutOff = () => consoleFailure !== "" || Date.now() - heardAt > SILENCE_MS;

function say(selector, text) {
  $(selector).hidden = !text;
  if ($(selector).textContent !== text) $(selector).textContent = text;
}

function health() {
  const { status, findings } = state.pulse ?? {};
  if (consoleFailure) return ["bad", "disconnected"];
  if (isCutOff()) return ["bad", status && !status.leader ? "no leader" : "unreachable"];
  if (!status || Date.now() - pulseAt > OLD_MS) return ["", "checking"];
  if (!status.leader) return ["bad", "no leader"];
  if (!findings.length) return ["good", "healthy"];
  return [findings[0].severity === "critical" ? "bad" : "warn", plural(findings.length, "finding")];
}

function trouble() {
  const { missing = "", findings = [] } = state.pulse ?? {};
  if (consoleFailure) return consoleFailure;
  if (!isCutOff())
    return readFailure || (missing && `Some figures are unknown.\nCause: ${visible(missing)}`);
  const cause = missing || findings.find((f) => f.severity === "critical")?.cause;
  return `The cell is unreachable.${cause ? `\nCause: ${visible(cause)}` : ""}`;
}

function judge() {
  if (isCutOff() && state.pulse?.contended_locks) takePulse(null); // it is from before the outage
  const isFailing = isCutOff() || readFailure !== "";
  if (drawn.hash !== location.hash && (isFailing || Date.now() - movedAt > LOADING_MS)) {
    if (main.contains(document.activeElement)) main.focus({ preventScroll: true });
    update(main, [h("p.empty", isFailing ? "Unknown until the cell answers." : "Loading…")]);
    drawn = {};
  }
  const age = Date.now() - drawn.at,
    isFrozen = state.paused || (isFailing && drawn.view !== "overview");
  const isOld = drawn.at !== undefined && (isFrozen || age > OLD_MS),
    [tone, word] = health();
  main.classList.toggle("old", isOld && isFailing);
  say("#age", isOld ? `data is ${span(age)} old` : "");
  say("#trouble", trouble());
  say("#health", word);
  $("#health").className = `pill ${tone}`;
}

// ---- asking and drawing ----

async function poll(task) {
  for (;;) {
    const rest = new Promise((resolve) => setTimeout(resolve, REFRESH_MS));
    if (!document.hidden) await task();
    await rest;
  }
}

async function ping() {
  const { error, text, isSilence } = await call("ping");
  consoleFailure = error === "STOPPED" || error === "REJECTED" ? text : "";
  if (!isSilence) heardAt = Date.now();
}

// A sample without rates is a gap in the charts.
function takePulse(pulse) {
  const at = (pulseAt = Date.now());
  state.pulse = pulse;
  state.samples = [
    ...state.samples.filter((s) => at - s.at < CHART_MS_MAX),
    { at, ...pulse?.rates },
  ];
  if (state.view === "overview" || !drawn.view) refresh();
}

async function fetchPulse() {
  const { error, pulse, root, writable } = await call("pulse");
  if (error) return takePulse(null);
  Object.assign(state, { root, writable });
  takePulse(pulse);
  if (pulse.status) $("#cell").textContent = visible(pulse.status.name);
  document.title = `${$("#cell").textContent} · Coord`;
  say("#mode", writable ? "This console may write." : "Read-only. Start it with --write to edit.");
}

function show(elements, now) {
  const hadFocus = main.contains(document.activeElement),
    hasMoved = now.hash !== drawn.hash;
  if (now.view !== drawn.view) main.replaceChildren();
  update(main, elements);
  drawn = now;
  if (!hasMoved) return;
  for (const input of main.querySelectorAll("input")) input.value = input.defaultValue;
  const current = main.querySelector("[data-row][aria-current]");
  if (current) current.scrollIntoView({ block: "nearest" });
  else main.querySelector(".children")?.scrollTo(0, 0);
  if (hadFocus) (current ?? main.querySelector("[data-row]") ?? main).focus();
}

// It overtakes an earlier drawing. If a read fails, what is shown stays, and `judge` marks it.
// No read begins during an outage, because each would occupy the console until its deadline.
async function draw() {
  const { view } = state,
    { hash } = location;
  reading?.abort();
  reading = null;
  if (state.root === null || (isCutOff() && view !== "overview")) return;
  const { signal } = (reading = new AbortController());
  let at = view === "overview" && state.pulse ? pulseAt : undefined; // of the oldest answer
  const read = (route, query) => get(route, query, { signal }).finally(() => (at ??= Date.now()));
  try {
    const elements = await views[view](state, read);
    if (signal.aborted) return;
    show(elements, { hash, view, at: at ?? Date.now() });
    readFailure = "";
  } catch (error) {
    if (signal.aborted) return;
    readFailure = `This view cannot be read.\nCause: ${error.message}`;
  }
  reading = null;
  judge();
}

function refresh() {
  if (!reading && !(state.paused && drawn.hash === location.hash)) draw();
}

function navigate() {
  const [view, query] = location.hash.slice(1).split("?");
  state.view = Object.hasOwn(views, view) ? view : "overview";
  state.query = Object.fromEntries([...new URLSearchParams(query)].filter(([, value]) => value));
  for (const a of document.querySelectorAll("nav a"))
    a.ariaCurrent = a.hash === `#${state.view}` ? "page" : null;
  [movedAt, readFailure] = [Date.now(), ""];
  draw();
}

// ---- input ----

function togglePause() {
  state.paused = !state.paused;
  $("#pause").ariaPressed = state.paused;
  $("#pause").textContent = state.paused ? "Resume" : "Pause";
  if (state.view === "overview") draw();
}

function moveFocus(step) {
  const rows = [...main.querySelectorAll("[data-row]")];
  rows[Math.max(0, rows.indexOf(document.activeElement) + step)]?.focus();
}

function leaveFolder() {
  location.hash = link("tree", { path: parentOf(state.folder ?? "/") });
}

addEventListener("click", ({ target }) => {
  const data = target.closest("[data-action]")?.dataset;
  if (data?.action === "pause") togglePause();
  else if (data?.action === "cancel") dialog.close();
  else if (data) ask(JSON.parse(data.json));
});

addEventListener("submit", (event) => {
  event.preventDefault();
  if (dialog.contains(event.target)) return send().then(draw);
  const { name, value } = event.target.elements[0];
  location.hash = link(
    state.view,
    name === "from" ? { path: state.folder, from: value } : { path: value.replace(/(.)\/$/, "$1") },
  );
});

addEventListener("keydown", (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey || dialog.open) return;
  if (event.target.matches("input")) {
    if (event.key === "Escape") main.focus();
    return;
  }
  const inTree = state.view === "tree" && !event.target.matches("pre");
  const inRows = inTree || event.target.matches("[data-row]"); // elsewhere the arrows scroll
  const view = Object.keys(views)[event.key - 1];
  const act = view
    ? () => {
        location.hash = view;
        main.focus({ preventScroll: true });
      }
    : {
        "/": () => {
          const input = main.querySelector("input");
          input?.focus();
          input?.select();
        },
        p: togglePause,
        j: () => moveFocus(1),
        k: () => moveFocus(-1),
        ArrowDown: inRows && (() => moveFocus(1)),
        ArrowUp: inRows && (() => moveFocus(-1)),
        ArrowRight: inTree && (() => event.target.closest("[data-row]")?.click()),
        ArrowLeft: inTree && leaveFolder,
      }[event.key];
  if (!act) return;
  event.preventDefault();
  act();
});

addEventListener("hashchange", navigate);
document.addEventListener("visibilitychange", () => {
  heardAt = Date.now(); // a hidden page does not ask, so the silence was not the cell's
  judge();
});
navigate();
for (const task of [ping, fetchPulse, refresh]) poll(task);
setInterval(judge, JUDGE_MS);
