// Line charts and stacked bars.
import { h, span, time } from "./dom.js";

export const CHART_MS_MAX = 300000; // older samples are dropped
const CHART_MS_MIN = 30000,
  GAP_MS = 6000,
  WIDTH = 600,
  HEIGHT = 100;

export const legend = (colour, text) => h(`span.legend.${colour}`, text);

function roundUp(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return power * [1, 2, 4, 6, 8, 10].find((step) => step * power >= value);
}

// The runs of points between unknown values and pauses.
function runs(samples, value) {
  const found = [];
  let last = -Infinity;
  for (const sample of samples) {
    if (value(sample) === undefined) last = -Infinity;
    if (!Number.isFinite(value(sample))) continue;
    if (sample.at - last > GAP_MS) found.push([]);
    found.at(-1).push(sample);
    last = sample.at;
  }
  return found;
}

// Each of `series` is {label, colour, value}. value(sample) is undefined if it is unknown, and null
// if there was nothing to measure. The chart ends at the present.
export function chart(title, { samples, paused }, series, format) {
  const end = Date.now(),
    length = Math.max(CHART_MS_MIN, end - (samples[0]?.at ?? end));
  const ends = paused ? [time(end - length), time(end)] : [`${span(length)} ago`, "now"];
  const top = roundUp(
    Math.max(2, ...samples.flatMap((s) => series.map(({ value }) => value(s) ?? 0))),
  );
  const x = (s) => (WIDTH * (1 - (end - s.at) / length)).toFixed(1);
  const latest = ({ label, value }) => {
    const now = value(samples.at(-1) ?? {});
    return `${label} ${Number.isFinite(now) ? format(now) : "–"}`;
  };
  const paths = series.map(({ colour, value }) => {
    const all = runs(samples, value);
    const line = (run) =>
      `M${run.map((s) => `${x(s)} ${(HEIGHT * (1 - value(s) / top)).toFixed(1)}`).join("L")}h0`;
    return [
      h(`path.area.${colour}`, {
        d: all.map((run) => `${line(run)}V${HEIGHT}H${x(run[0])}Z`).join(""),
      }),
      h(`path.line.${colour}`, { d: all.map(line).join("") }),
    ];
  });
  return h(
    "section.card",
    h(
      "div.head",
      h("h2", title),
      h(
        "span.legends",
        series.map((s) => legend(s.colour, latest(s))),
      ),
    ),
    h(
      "div.chart",
      h(
        "svg",
        {
          viewBox: `0 0 ${WIDTH} ${HEIGHT}`,
          preserveAspectRatio: "none",
          role: "img",
          "aria-label": `${title}: ${series.map(latest).join(", ")}`,
        },
        h("path.grid", { d: [0, HEIGHT / 2, HEIGHT].map((y) => `M0 ${y}H${WIDTH}`).join("") }),
        paths,
      ),
      [1, 0.5, 0].map((share) =>
        h("span", { style: `top: ${100 - 100 * share}%` }, share ? format(top * share) : "0"),
      ),
    ),
    h("div.axis", h("span", ends[0]), h("span", ends[1])),
  );
}

// Each of `parts` is [colour, value]; `whole` is the value that fills the bar.
export const bar = (parts, whole, label) =>
  h(
    "div.bar",
    { role: "img", "aria-label": label, title: label },
    parts.map(([colour, value]) =>
      h(`i.${colour}`, { style: `width: ${((100 * value) / (whole || 1)).toFixed(1)}%` }),
    ),
  );
