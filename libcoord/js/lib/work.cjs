"use strict";

const { isMap, isPromise, isSet } = require("node:util").types;

/** @param {any} value */
const isThenable = (value) => typeof value?.then === "function";

/**
 * The promises among the direct items of a result. Deeper ones do not count, so large data costs
 * little. A plain object may also carry getters, or a query builder that `then` would start.
 * @param {any} result
 * @returns {unknown[]}
 */
function promisesIn(result) {
  if (typeof result !== "object" || result === null) return [];
  if (Array.isArray(result)) return result.filter(isThenable);
  if (isSet(result)) return [...result].filter(isThenable);
  if (isMap(result)) return [...result.keys(), ...result.values()].filter(isThenable);
  const prototype = Object.getPrototypeOf(result);
  if (prototype !== null && Object.getPrototypeOf(prototype) !== null) return [];
  return Object.keys(result)
    .map((key) => Object.getOwnPropertyDescriptor(result, key)?.value)
    .filter((value) => typeof value === "object" && isPromise(value));
}

/**
 * Waits for the promises in a value and in their results, and only then rejects with the first
 * failure. Otherwise the rest would run on after the release.
 * @param {unknown} value
 * @param {Set<unknown>} seen
 * @returns {Promise<void>}
 */
async function settle(value, seen) {
  const promises = promisesIn(value).filter((promise) => !seen.has(promise) && seen.add(promise));
  const parts = promises.map(async (promise) => settle(await promise, seen));
  for (const outcome of await Promise.allSettled(parts)) {
    if (outcome.status === "rejected") throw outcome.reason;
  }
}

/**
 * Resolves with the result of some work, when the promises that it has returned are fulfilled too.
 * @template T
 * @param {T | PromiseLike<T>} returned
 * @returns {Promise<T>}
 */
async function finish(returned) {
  const result = await returned;
  if (typeof result === "object") await settle(result, new Set());
  return result;
}

module.exports = { finish };
