"use strict";

const { isMap, isPromise, isProxy, isSet } = require("node:util").types;

const DEPTH_MAX = 8; // containers around a promise; a promise in more of them is not awaited

/** @param {unknown} value */
const isObject = (value) => typeof value === "object" && value !== null;

/** @param {any} value */
const isThenable = (value) => typeof value?.then === "function";

/** @param {unknown} value */
const isCollection = (value) => Array.isArray(value) || isSet(value) || isMap(value);

/**
 * The items of a built-in container. It runs no getter.
 * @param {any} value
 * @returns {unknown[]}
 */
function itemsOf(value) {
  if (isSet(value)) return [...value];
  if (isMap(value)) return [...value.keys(), ...value.values()];
  /** @param {string | number} key */
  const itemAt = (key) => Object.getOwnPropertyDescriptor(value, key)?.value;
  if (Array.isArray(value)) return Array.from(value.keys(), itemAt);
  const prototype = Object.getPrototypeOf(value);
  const isPlain = prototype === null || Object.getPrototypeOf(prototype) === null;
  return isPlain ? Object.keys(value).map(itemAt) : [];
}

/**
 * The promises in a result, within at most DEPTH_MAX containers. Other thenables count only as direct
 * items of a collection, because data may carry a query builder that `then` would start.
 * @param {unknown} result
 * @returns {unknown[]}
 */
function promisesIn(result) {
  const promises = [];
  const opened = new Set([result]); // a container may contain itself, or be in many others
  let containers = isObject(result) ? [result] : [];
  for (let depth = 0; depth < DEPTH_MAX && containers.length > 0; depth++) {
    const isAwaited = depth === 0 && isCollection(result) ? isThenable : isPromise;
    const next = [];
    for (const item of containers.flatMap(itemsOf)) {
      if (isAwaited(item)) promises.push(item);
      else if (isObject(item) && !isProxy(item) && !opened.has(item)) {
        opened.add(item);
        next.push(item);
      }
    }
    containers = next;
  }
  return promises;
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
