// Asks the console once a second while the page is visible, and handles keys and links.
import { get } from "./api.js";
import { CHART_MS_MAX } from "./charts.js";
import { $, h, plural, update, visible } from "./dom.js";
import { link, parentOf, views } from "./views.js";
import { ask, send } from "./writes.js";

const REFRESH_MS = 1000;
const main = $("main"),
  dialog = $("dialog");
const state = {
  view: "overview",
  query: {},
  pulse: null,
  samples: [],
  root: "/",
  writable: false,
  paused: false,
};
let drawings = 0,
  drawnHash = null,
  drawnView = null;

// ---- drawing ----

function showTrouble(text) {
  $("#trouble").hidden = !text;
  if ($("#trouble").textContent !== text) $("#trouble").textContent = text;
}

function showHealth(tone, text) {
  $("#health").className = `pill ${tone}`;
  if ($("#health").textContent !== text) $("#health").textContent = text;
}

async function fetchSample() {
  Object.assign(state, await get("pulse"));
  const { status, findings, rates, time_ms: at } = state.pulse;
  if (rates)
    state.samples = [...state.samples.filter((s) => at - s.at < CHART_MS_MAX), { at, ...rates }];
  if (!status) showHealth("bad", "unreachable");
  else if (!status.leader) showHealth("bad", "no leader");
  else if (findings.length)
    showHealth(
      findings[0].severity === "critical" ? "bad" : "warn",
      plural(findings.length, "finding"),
    );
  else showHealth("good", "healthy");
  if (status) $("#cell").textContent = visible(status.name);
  document.title = `${$("#cell").textContent} · Coord`;
  $("#mode").textContent = state.writable
    ? "This console may write."
    : "Read-only. Start it with --write to edit.";
  showTrouble(visible(state.pulse.missing));
}

// An answer that a later one has overtaken is dropped.
async function draw() {
  const own = ++drawings,
    hash = location.hash;
  const elements = await Promise.resolve(views[state.view](state, get)).catch((error) => [
    h("p.empty", error.message),
  ]);
  if (own !== drawings) return;
  const hadFocus = main.contains(document.activeElement),
    hasMoved = hash !== drawnHash;
  if (state.view !== drawnView) main.replaceChildren();
  update(main, elements);
  [drawnHash, drawnView] = [hash, state.view];
  if (!hasMoved) return;
  for (const input of main.querySelectorAll("input")) input.value = input.defaultValue;
  const current = main.querySelector("[data-row][aria-current]");
  if (!current) main.querySelector(".children")?.scrollTo(0, 0);
  if (hadFocus) (current ?? main.querySelector("[data-row]") ?? main).focus();
}

async function refresh() {
  const began = performance.now();
  try {
    if (!state.pulse || (!state.paused && !document.hidden)) {
      await fetchSample();
      await draw();
    }
  } catch (error) {
    showHealth("bad", "disconnected");
    showTrouble(error.message);
  }
  setTimeout(refresh, Math.max(REFRESH_MS / 4, began + REFRESH_MS - performance.now()));
}

function navigate() {
  const [view, query] = location.hash.slice(1).split("?");
  state.view = Object.hasOwn(views, view) ? view : "overview";
  state.query = Object.fromEntries([...new URLSearchParams(query)].filter(([, value]) => value));
  for (const a of document.querySelectorAll("nav a"))
    a.ariaCurrent = a.hash === `#${state.view}` ? "page" : null;
  if (state.pulse) draw();
}

// ---- input ----

function togglePause() {
  state.paused = !state.paused;
  $("#pause").ariaPressed = state.paused;
  $("#pause").textContent = state.paused ? "Resume" : "Pause";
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
  if (dialog.contains(event.target)) return send(event.target.elements).then(draw);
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
navigate();
refresh();
