// Builds and updates elements, and formats values. A string only ever becomes a text node or an
// attribute's value, never markup.

const SVG = new Set(["svg", "path"]);

export const $ = (selector) => document.querySelector(selector);

function setAttribute(element, name, value) {
  if (name === "style")
    element.style.cssText = value; // the policy forbids the attribute
  else element.setAttribute(name, value);
}

// h("a.mono", {href}, "text", [more]). Children and attributes that are false or null are left out.
export function h(selector, ...children) {
  const [tag, ...classes] = selector.split(".");
  const element = SVG.has(tag)
    ? document.createElementNS("http://www.w3.org/2000/svg", tag)
    : document.createElement(tag);
  const isPresent = (value) => value !== false && value !== null && value !== undefined;
  if (classes.length) element.setAttribute("class", classes.join(" "));
  if (children[0]?.constructor === Object)
    for (const [name, value] of Object.entries(children.shift()))
      if (isPresent(value)) setAttribute(element, name, value);
  element.append(...children.flat(Infinity).filter(isPresent));
  return element;
}

// Changes only what differs, so that focus, selection, typed text and scrolling survive.
export function update(parent, wanted) {
  wanted.forEach((fresh, i) => {
    const old = parent.childNodes[i];
    if (!old) parent.append(fresh);
    else if (old.nodeName !== fresh.nodeName) old.replaceWith(fresh);
    else if (old.nodeType === Node.TEXT_NODE) {
      if (old.data !== fresh.data) old.data = fresh.data;
    } else {
      for (const name of old.getAttributeNames())
        if (!fresh.hasAttribute(name)) old.removeAttribute(name);
      for (const { name, value } of fresh.attributes)
        if (old.getAttribute(name) !== value) setAttribute(old, name, value);
      update(old, [...fresh.childNodes]);
    }
  });
  while (parent.childNodes.length > wanted.length) parent.lastChild.remove();
}

// Shows the characters that are invisible or that reorder their neighbours.
const escape = (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
export const visible = (text) =>
  text.replace(
    // eslint-disable-next-line no-control-regex -- it must find control characters
    /[\0-\b\v-\x1f\x7f-\x9f\u061c\u200b\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff]/g,
    escape,
  );
export const name = (text) => h("span.name.mono", visible(text).replace(/[\t\n]/g, escape));

export const number = (n) =>
  Number(n).toLocaleString("en", { maximumFractionDigits: n < 10 ? 1 : 0 });
export const plural = (n, word) => `${number(n)} ${word}${n === 1 ? "" : "s"}`;
export const micros = (us) =>
  us >= 1e6 ? `${number(us / 1e6)} s` : us >= 1e3 ? `${number(us / 1e3)} ms` : `${number(us)} µs`;
export const time = (ms) => (ms ? new Date(ms).toLocaleString("sv") : "–");

export function bytes(n) {
  const unit = Math.min(4, Math.floor(Math.log2(n || 1) / 10));
  return `${number(n / 1024 ** unit)} ${["B", "KiB", "MiB", "GiB", "TiB"][unit]}`;
}

export function span(ms) {
  const s = Math.max(0, Math.floor(ms / 1000));
  return s < 120
    ? `${s} s`
    : s < 7200
      ? `${Math.floor(s / 60)} min`
      : s < 172800
        ? `${Math.floor(s / 3600)} h`
        : `${Math.floor(s / 86400)} days`;
}
