"use strict";

const TEMPORARY = new Set([
  "UNREACHABLE",
  "UNAVAILABLE",
  "TIMEOUT",
  "MAYBE_APPLIED",
  "THROTTLED",
  "EXPIRED",
  "JEOPARDY",
  "CANCELLED",
  "INSTANCE_GONE",
]);

class CoordError extends Error {
  name = "CoordError";

  /**
   * @param {string} code
   * @param {string} message
   * @param {{ cause?: unknown }} [options]
   */
  constructor(code, message, options) {
    super(message, options);
    this.code = code;
  }
}

class LostError extends CoordError {
  name = "LostError";

  /**
   * @param {string} reason
   * @param {string} message
   * @param {{ cause?: unknown }} [options]
   */
  constructor(reason, message, options) {
    super("LOST", message, options);
    this.reason = reason;
  }
}

/** What a restarting gateway leaves on an idle connection. */
class Farewell extends Error {
  message = "it has closed the connection before the request";
}

/**
 * Whether the same request may succeed later.
 * @param {CoordError} error
 */
function isTemporary(error) {
  return TEMPORARY.has(error.code);
}

/**
 * Whether the request cannot have reached a gateway.
 * @param {CoordError} error
 */
function isUnsent(error) {
  if (error.cause instanceof Farewell) return true;
  const cause = /** @type {{ syscall?: string, errors?: unknown[] } | undefined} */ (error.cause);
  // A name with several addresses fails with an AggregateError.
  return cause?.syscall === "connect" || cause?.syscall === "getaddrinfo" || !!cause?.errors;
}

/**
 * Returns what was caught if it is a failed request, and throws anything else again.
 * @param {unknown} error
 */
function asFailure(error) {
  if (error instanceof CoordError) return error;
  throw error;
}

module.exports = { CoordError, Farewell, LostError, asFailure, isTemporary, isUnsent };
