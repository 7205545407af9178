"use strict";

const { CoordError } = require("./errors.cjs");

const ABORTABLE = ["signal"];
const WAITING = [...ABORTABLE, "try", "timeout"];
const DELETE = [...ABORTABLE, "ifGeneration", "ifHeld"];

/** The options that each kind of call takes. A call refuses the values that it cannot use. */
const OPTIONS = {
  cell: ["address", "tokenFile", "onRetry"],
  abortable: ABORTABLE,
  lock: [...WAITING, "transient", "ttl", "margin", "delay", "shared", "limit", "awaitRelease"],
  keep: [...WAITING, "note"],
  put: [...DELETE, "ifAbsent"],
  delete: DELETE,
};

/**
 * Returns the options if the call knows them all. A misspelt condition must not go unnoticed.
 * @template {object} T
 * @param {keyof typeof OPTIONS} kind
 * @param {T} options
 */
function checkOptions(kind, options) {
  if (typeof options !== "object" || options === null)
    throw new CoordError("INVALID", "options: must be an object");
  const known = OPTIONS[kind];
  for (const name in options) {
    if (options[name] !== undefined && !known.includes(name))
      throw new CoordError("INVALID", `${name}: is no option here; use ${known.join(", ")}`);
  }
  return options;
}

module.exports = { checkOptions };
