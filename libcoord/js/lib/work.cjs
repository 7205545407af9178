"use strict";

const { isMap, isSet } = require("node:util").types;

/**
 * The promises in a value, and in the arrays, sets and maps that it is made of.
 * @param {unknown} value
 * @param {Set<unknown>} seen
 */
function promisesIn(value, seen) {
  const promises = [];
  /** @type {any[]} */
  const items = [value];
  for (const item of items) {
    const isPromise = typeof item?.then === "function";
    if (!(isPromise || Array.isArray(item) || isSet(item) || isMap(item)) || seen.has(item))
      continue;
    seen.add(item);
    if (isPromise) promises.push(item);
    else for (const part of item.values()) items.push(part);
  }
  return promises;
}

/**
 * Waits for all promises in a value, and only then rejects with the first failure. Otherwise the
 * rest would run on after the release.
 * @param {unknown} value
 * @param {Set<unknown>} seen
 * @returns {Promise<void>}
 */
async function settle(value, seen) {
  const parts = promisesIn(value, seen).map(async (promise) => settle(await promise, seen));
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
