// The views. Each takes the state of app.js and `get`, which asks the API, and returns elements.
// A list that is missing is unknown, never empty. Durations count up to the time of their answer.
import { bar, chart, legend } from "./charts.js";
import { bytes, h, micros, name, number, plural, span, time, visible } from "./dom.js";

const CLAIMS_SHOWN_MAX = 12,
  CHANGES_KEPT_MAX = 300,
  NAME_BYTES_MAX = 255;

export const link = (view, query = {}) =>
  `#${view}?${new URLSearchParams(Object.entries(query).filter(([, value]) => value))}`;
export const parentOf = (path) => path.slice(0, path.lastIndexOf("/")) || "/";
export const childOf = (path, child) => `${path === "/" ? "" : path}/${child}`;

const pill = (tone, text) => h(`span.pill.${tone}`, text);
const empty = (text) => h("p.empty", text);
const unknown = () => empty("Unknown. The cell has not reported this.");
const card = (title, extras, ...body) =>
  h("section.card", h("div.head", h("h2", title), extras), body);
const facts = (pairs) =>
  h(
    "dl",
    pairs.filter(Boolean).map(([term, value]) => [h("dt", term), h("dd", value)]),
  );
const pathLink = (path) => h("a", { href: link("tree", { path }), "data-row": "" }, name(path));
const changesLink = (path) => h("a", { href: link("changes", { path }) }, "Changes");
const process = (who) => `${visible(who.host)} · pid ${who.pid}`;
// `write` has the verb and the path, and what else writes.js needs for that verb.
const action = (label, write) =>
  h("button", { "data-action": "write", "data-json": JSON.stringify(write) }, label);
const search = (label, field, value) =>
  h(
    "form",
    { role: "search" },
    h("input", {
      name: field,
      value,
      placeholder: label,
      "aria-label": label,
      autocomplete: "off",
      spellcheck: "false",
    }),
  );
const pager = (first, next) =>
  ((first || next) &&
    h(
      "div.buttons",
      first ? h("a", { href: first }, "First page") : null,
      next ? h("a", { href: next }, "Next page →") : null,
    )) ||
  null;

function table(titles, rows, none) {
  if (!rows) return unknown();
  if (!rows.length) return empty(none);
  return h(
    "div.scroll",
    h(
      "table",
      h(
        "thead",
        h(
          "tr",
          titles.map((title) => h("th", title)),
        ),
      ),
      h(
        "tbody",
        rows.map((cells) =>
          h(
            "tr",
            cells.map((cell) => h("td", cell)),
          ),
        ),
      ),
    ),
  );
}

// The one kind of line end in a text. Undefined if it has several, or a CR on its own.
const lineEndOf = (text) =>
  !text.includes("\r") ? "\n" : /\r(?!\n)|(?<!\r)\n/.test(text) ? undefined : "\r\n";

export function content({ content: text, content_base64: base64 }) {
  if (base64 !== undefined)
    return [h("p.dim", "Binary, shown as base64:"), h("pre", { tabindex: 0 }, base64)];
  return text === ""
    ? empty("The value is empty.")
    : h("pre", { tabindex: 0 }, visible(text.replaceAll(lineEndOf(text) ?? "\n", "\n")));
}

// ---- locks ----

const claimant = (c) => (c.kept ? `kept by ${visible(c.principal)}` : process(c));

// Only the page of the lock's node shows all claims; `path` is undefined there.
function claims(list, count, holds, now, verb, path) {
  const shown = list
    .slice(0, path === undefined ? list.length : CLAIMS_SHOWN_MAX)
    .map((c, i) =>
      h(
        holds ? "li.holder" : "li.waiter",
        holds ? null : `${i + 1}. `,
        claimant(c),
        h(
          "small",
          `${verb}${c.mode === "shared" ? " shared" : ""} for ${span(now - c.since_ms)} · session ${c.session}`,
          c.revoking && " · revoking",
          c.kept && ` · until ${time(c.until_ms)} ${visible(c.note)}`,
        ),
      ),
    );
  const more = `and ${number(count - shown.length)} more`;
  return [
    shown,
    count > shown.length && h("li", path ? h("a", { href: link("tree", { path }) }, more) : more),
  ];
}

function revoke({ path, sequencer, holders: [c] }) {
  const kept = c.kept ? ` It is ${claimant(c)}.` : "";
  const explanation = `This takes the lock from process ${c.pid} on the host ${visible(c.host)}, session ${c.session}.${kept}`;
  return action("Revoke", { verb: "Revoke", path, sequencer, explanation });
}

function lock(state, l, now, isElection) {
  const hasLeader = isElection && (l.content ?? l.content_base64) !== undefined;
  const more = state.view === "tree" ? undefined : l.path;
  return h(
    "div.lock",
    h(
      "div.head",
      pathLink(l.path),
      isElection && !hasLeader && pill("bad", "no leader"),
      l.delay_left_ms > 0 && pill("warn", `delayed for ${span(l.delay_left_ms)}`),
      l.waiters_count > 0 &&
        pill(
          "warn",
          isElection ? plural(l.waiters_count, "candidate") : `${number(l.waiters_count)} waiting`,
        ),
      state.writable && l.holders[0]?.mode === "exclusive" && revoke(l),
    ),
    hasLeader && content(l),
    h(
      "ul.queue",
      claims(l.holders, l.holders_count, true, now, hasLeader ? "leads" : "holds", more),
      claims(l.waiters, l.waiters_count, false, now, "waits", more),
    ),
  );
}

const lockList = (view, title, none) => async (state, get) => {
  const path = state.query.path ?? state.root,
    { after } = state.query;
  const page = await get(view, { path, after });
  return [
    card(
      title,
      search("Below path", "path", path),
      page.locks?.length
        ? page.locks.map((l) => lock(state, l, page.time_ms, view === "elections"))
        : empty(page.text ?? (page.next ? "None on this page." : none)),
      pager(after && link(view, { path }), page.next && link(view, { path, after: page.next })),
    ),
  ];
};

// ---- overview ----

function member(pulse, m) {
  const machine = pulse.machines.find(({ id }) => id === m.id) ?? {};
  const tone = {
    leader: "warn",
    follower: "good",
    learner: "info",
    unreachable: "bad",
    quarantined: "bad",
  }[m.role];
  return h(
    `section.card.member${tone ? `.${m.role}` : ""}`,
    h("div.head", h("h2", `Member ${m.id}`), pill(tone ?? "info", m.role)),
    h("div.dim.name", visible(m.address), m.zone ? ` · ${visible(m.zone)}` : null),
    m.pid === null
      ? h("p.bad-text", m.unreached)
      : facts([
          [
            "Lag",
            machine.behind === undefined
              ? "–"
              : machine.behind
                ? plural(machine.behind, "slot")
                : "in sync",
          ],
          ["Commit", machine.sync_us ? micros(machine.sync_us) : "–"],
          ["Disk free", machine.disk_bytes ? bytes(machine.disk_free_bytes) : "–"],
        ]),
  );
}

function busiest(title, column, entries, label) {
  return card(
    title,
    null,
    table(
      [column, "", "Requests/s"],
      entries
        ?.slice(0, 6)
        .map((e) => [
          label(e),
          bar([["teal", e.requests_per_s]], entries[0].requests_per_s, "share"),
          number(e.requests_per_s),
        ]),
      "No requests lately.",
    ),
  );
}

function slowest(writes) {
  const parts = [
    ["violet", "caches"],
    ["gold", "queue"],
    ["teal", "commit"],
    ["blue", "answer"],
  ];
  return card(
    "Slowest writes of the last minute",
    parts.map(([colour, part]) => legend(colour, part)),
    table(
      ["Write", "Time", "Where it went", "Session", "Age"],
      writes?.map((w) => [
        [h("span.dim", `${w.op} `), w.path ? pathLink(w.path) : null],
        micros(w.total_us),
        bar(
          parts.map(([colour, part]) => [colour, w[`${part}_us`]]),
          writes[0].total_us,
          parts.map(([, part]) => `${part} ${micros(w[`${part}_us`])}`).join(", "),
        ),
        String(w.session || "–"),
        span(w.age_ms),
      ]),
      "No writes in the last minute.",
    ),
  );
}

function contended(state, pulse) {
  if (!pulse.contended_locks) return unknown();
  if (pulse.contended_locks.length)
    return pulse.contended_locks.slice(0, 5).map((l) => lock(state, l, pulse.time_ms, false));
  return empty(
    pulse.more_locks
      ? `Nobody waits for the first ${number(pulse.locks_count)} locks.`
      : "Nobody waits for a lock.",
  );
}

function overview(state) {
  const pulse = state.pulse ?? {};
  const { status, rates } = pulse,
    leader = status?.members.find(({ id }) => id === status.leader);
  const measured = (us) => (us === 0 ? null : us); // 0: there was no write
  const tile = (label, value, format = number) =>
    h("div", h("span.dim", label), h("b", value === undefined ? "–" : format(value)));
  return [
    h(
      "div.stack",
      (pulse.findings?.length > 0 &&
        card(
          "Needs attention",
          null,
          pulse.findings.map((f) =>
            h(
              "p.finding",
              pill(f.severity === "critical" ? "bad" : "warn", f.check),
              " ",
              visible(f.cause),
              h("span.dim", `Fix: ${visible(f.remedy)}`),
            ),
          ),
        )) ||
        null,
      h(
        "section.card.tiles",
        tile("Writes/s", rates?.writes_per_s),
        tile("Reads/s", rates?.reads_per_s),
        tile("Write p99", rates?.write_p99_us || undefined, micros),
        tile("Nodes", leader?.nodes_count),
        tile("Sessions", leader?.sessions_count),
        tile("Locks", pulse.locks_count, (n) => number(n) + (pulse.more_locks ? "+" : "")),
      ),
    ),
    h(
      "div.members",
      status?.members.map((m) => member(pulse, m)) ?? card("Members", null, unknown()),
    ),
    h(
      "div.pair",
      chart(
        "Requests per second",
        state,
        [
          { label: "reads", colour: "blue", value: (s) => s.reads_per_s },
          { label: "writes", colour: "teal", value: (s) => s.writes_per_s },
        ],
        number,
      ),
      chart(
        "Write latency",
        state,
        [
          { label: "p99", colour: "gold", value: (s) => measured(s.write_p99_us) },
          { label: "median", colour: "teal", value: (s) => measured(s.write_p50_us) },
        ],
        micros,
      ),
    ),
    card("Contended locks", h("a", { href: "#locks" }, "All locks"), contended(state, pulse)),
    h(
      "div.pair",
      busiest("Busiest paths", "Path", pulse.busiest_paths, (e) => pathLink(e.path)),
      busiest(
        "Busiest sessions",
        "Session",
        pulse.busiest_sessions,
        (e) =>
          `${e.session} · ${e.host !== undefined ? process(e) : pulse.missing ? "unknown" : "ended"}`,
      ),
    ),
    slowest(pulse.slowest_writes),
  ];
}

// ---- the past ----

const author = (a) =>
  [visible(a.principal), a.host && process(a)].filter(Boolean).join(" · ") || "the cell";

function brief({ status, content: text, cut }) {
  const gaps = { none: "", lost: "not kept", forgotten: "forgotten", hidden: "hidden from you" };
  if (status !== "known") return h("span.dim", gaps[status] ?? "unknown");
  if (!text) return h("span.dim", text === "" ? "empty" : "binary");
  return name(cut ? `${text}…` : text.replace(/\r?\n$/, ""));
}

function ending({ end, ended_by: by }) {
  const words = { closed: "released", dead: "reported dead", restored: "ended by a restore" };
  return `${words[end] ?? end}${by.principal || by.host ? ` by ${author(by)}` : ""}`;
}

const formerHolders = ({ changes: grants, next }) =>
  grants?.length > 0 &&
  card(
    "Former holders",
    null,
    table(
      ["Holder", "Token", "From", "To", "Waited", "Value", "End"],
      grants.map((g) => [
        author(g.author),
        String(g.token),
        time(g.granted_ms),
        time(g.time_ms),
        span(g.waited_ms),
        brief(g.before),
        ending(g),
      ]),
    ),
    next ? h("p.dim", "'coordctl history' shows the earlier ones.") : null,
  );

function changeRow(state, c) {
  const { kind, path, revision, before } = c;
  const tones = { created: "good", wrote: "info", deleted: "bad" };
  const isSetting = ["wrote", "deleted"].includes(kind) && !before.of_leader && !c.after.of_leader;
  return [
    pill(tones[kind] ?? "warn", kind),
    pathLink(path),
    [brief(before), c.follows_gap && h("div.dim", "Earlier writes are not kept.")],
    brief(c.after),
    author(c.author),
    time(c.time_ms),
    String(revision),
    state.writable &&
      isSetting &&
      before.status === "known" &&
      action("Put back", { verb: "Put back", path, revision }),
  ];
}

// ---- the tree ----

function crumbs(path) {
  const names = path.split("/").filter(Boolean);
  return h(
    "div.crumbs",
    h("a.mono", { href: link("tree", { path: "/" }), "aria-label": "root" }, "/"),
    names.map((part, i) => [
      i > 0 && h("span.dim", "/"),
      h("a", { href: link("tree", { path: `/${names.slice(0, i + 1).join("/")}` }) }, name(part)),
    ]),
  );
}

// A text area turns every line end into LF, so only one kind can be put back.
function details(state, path, node, after) {
  const generation = node.content_generation,
    isLive = node.ephemeral || node.transient,
    isBinary = node.content === undefined,
    lineEnd = isBinary ? undefined : lineEndOf(node.content);
  const obstacle = isBinary
    ? "This value cannot be edited here, because it is not text."
    : "This value cannot be edited here, because the editor would change its mixed line ends or lone CRs.";
  const next = link("tree", { path: parentOf(path), after });
  return h(
    "div.stack",
    card(
      "Value",
      [
        state.writable && [
          lineEnd &&
            action("Edit", {
              verb: "Save",
              path,
              generation,
              content: node.content,
              lineEnd,
              isLive,
            }),
          !node.ephemeral && action("New child", { verb: "Create", path, generation: 0 }),
          path !== "/" && action("Delete", { verb: "Delete", path, generation, next }),
        ],
        changesLink(path),
      ],
      content(node),
      state.writable && !lineEnd && h("p.dim", `${obstacle} Use 'coordctl put'.`),
      facts([
        ["Size", bytes(node.content_bytes)],
        lineEnd === "\r\n" && ["Line ends", "CRLF"],
        ["Generation", String(generation)],
        ["Modified", time(node.modified_ms)],
        ["Created", time(node.created_ms)],
        node.ephemeral && ["Ephemeral", `of session ${node.owner_session}`],
      ]),
    ),
    node.locks.map((l) => card("Lock", null, lock(state, l, node.time_ms, false))),
  );
}

// A listing starts after a name. This is one that sorts just before `text`, and is a valid name.
function justBefore(text) {
  const letters = [...text],
    last = letters.pop().codePointAt(0);
  const lower =
    { 0x20: "", 0x30: ".\u{10ffff}", 0xa0: "~\u{10ffff}" }[last] ??
    `${String.fromCodePoint(last - 1)}\u{10ffff}`;
  const start = letters.join("");
  return new Blob([start, lower]).size <= NAME_BYTES_MAX ? start + lower : start;
}

// A node without children is shown among its siblings, on a page that has it.
async function tree(state, get) {
  const path = state.query.path ?? state.root,
    { from } = state.query;
  const [node, former] = await Promise.all([get("node", { path }), get("holders", { path })]);
  const folder = node.children_count > 0 ? path : parentOf(path);
  const isSelected = (c) => childOf(folder, c.name) === path;
  let after = state.query.after ?? (from && justBefore(from));
  let page = await get("children", { path: folder, after });
  if (state.query.after && !from && page.children?.length === 0) {
    after = undefined; // the last children of the folder have gone
    page = await get("children", { path: folder });
  }
  if (!node.error && folder !== path && !page.children?.some(isSelected)) {
    after = justBefore(path.slice(path.lastIndexOf("/") + 1));
    page = await get("children", { path: folder, after });
  }
  const rows = (page.children ?? []).map((c) =>
    h(
      "a",
      {
        href: link("tree", {
          path: childOf(folder, c.name),
          ...(c.children_count ? {} : { after, from }),
        }),
        "data-row": "",
        "aria-current": isSelected(c) && "true",
      },
      name(c.name),
      c.ephemeral && pill("info", "ephemeral"),
      c.lock !== "free" && pill("warn", "locked"),
      h("span.dim", c.children_count ? `${number(c.children_count)} ›` : bytes(c.content_bytes)),
    ),
  );
  state.folder = folder;
  return [
    h("div.head", crumbs(path), search("Go to path", "path", path)),
    h(
      "div.browser",
      card(
        ["In ", name(folder)],
        search("Jump to name", "from", from ?? ""),
        h(
          "div.children",
          rows.length ? rows : empty(page.text ?? (after ? "No further nodes." : "No nodes here.")),
        ),
        pager(
          after && link("tree", { path: folder }),
          page.more && link("tree", { path: folder, after: page.children.at(-1)?.name }),
        ),
      ),
      node.error
        ? card("Value", changesLink(path), empty(node.text))
        : details(state, path, node, after),
    ),
    formerHolders(former),
  ].filter(Boolean);
}

// ---- sessions and changes ----

async function sessions(state, get) {
  const { after } = state.query,
    page = await get("sessions", { after });
  if (page.error) return [card("Sessions", null, empty(page.text))];
  return [
    card(
      "Sessions",
      null,
      table(
        ["Session", "Process", "Principal", "Age", "Lease left", "Locks", "Waits", "Ephemerals"],
        page.sessions.map((s) => [
          [`${s.session} `, s.killed && pill("bad", "killed"), s.kept && pill("info", "kept lock")],
          process(s),
          visible(s.principal),
          span(page.time_ms - s.opened_ms),
          span(s.lease_left_ms),
          number(s.locks_count),
          number(s.waits_count),
          number(s.ephemerals_count),
        ]),
        "No client has a session.",
      ),
      pager(
        after && link("sessions"),
        page.more && link("sessions", { after: page.sessions.at(-1)?.session }),
      ),
    ),
  ];
}

// A cell without a history still has its latest events. A gap between two rounds is marked.
async function events(state, get, path) {
  if (state.feed?.path !== path) state.feed = { path, revision: null, events: [] };
  const feed = state.feed,
    seen = feed.revision;
  const page = await get("changes", { path, after: seen ?? 0 });
  if (page.error) return empty(page.text);
  if (feed.revision === seen) {
    const gap = seen !== null && page.skipped ? [{ gap: true }] : [];
    feed.events = [...page.events.reverse(), ...gap, ...feed.events].slice(0, CHANGES_KEPT_MAX);
    feed.revision = page.revision;
  }
  const tones = { created: "good", content: "info", deleted: "bad" };
  return table(
    ["Change", "Path", "Revision", "Time"],
    feed.events.map((e) =>
      e.gap
        ? ["", h("span.dim", "Some changes in between are not shown."), "", ""]
        : [
            pill(tones[e.event] ?? "warn", e.event),
            pathLink(e.path),
            String(e.revision),
            time(e.time_ms),
          ],
    ),
    "No change yet.",
  );
}

async function changes(state, get) {
  const path = state.query.path ?? state.root,
    { after } = state.query;
  const page = await get("past", { path, after });
  const body = page.error
    ? empty(page.text)
    : page.changes
      ? table(
          ["Change", "Path", "Old value", "New value", "Who", "Time", "Revision", ""],
          page.changes.map((c) => changeRow(state, c)),
          page.next ? "None on this page." : "No change is recorded.",
        )
      : await events(state, get, path);
  const next = page.next && link("changes", { path, after: page.next });
  return [
    card(
      "Changes, newest first",
      search("Below path", "path", path),
      body,
      pager(after && link("changes", { path }), next),
    ),
  ];
}

export const views = {
  overview,
  tree,
  locks: lockList("locks", "Locks", "No lock is held."),
  elections: lockList("elections", "Elections", "No election has a leader or a candidate."),
  sessions,
  changes,
};
