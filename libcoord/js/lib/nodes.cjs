"use strict";

const { isUint8Array } = require("node:util").types;

const { CoordError, asFailure, isUnsent } = require("./errors.cjs");
const { checkPath, checkText, parse } = require("./gateway.cjs");
const { Retrier, wait } = require("./retry.cjs");

/**
 * @import { Child, Leader, Node, PutOptions } from "../index.cjs"
 * @import { Gateway, Request, Response } from "./gateway.cjs"
 */

/**
 * Something about a path that can be read and watched.
 * @template T
 * @typedef {object} View
 * @property {string} route
 * @property {() => T} missing
 * @property {(response: Response) => T | undefined} decode
 */

const CALL_TIMEOUT = 30_000;
const WATCH_WAIT = 20_000; // the gateway then answers even without a change

/**
 * What follows the last slash of a route. Proxies refuse or decode an escaped slash.
 * @param {string} path
 */
function escapePath(path) {
  return path.slice(1).split("/").map(encodeURIComponent).join("/");
}

/**
 * 0 if the ETag is not a gateway's. A proxy may have added W/.
 * @param {Response} response
 */
function generationOf(response) {
  return Number(/^(?:W\/)?"(\d+)"$/.exec(response.etag)?.[1] ?? 0);
}

/**
 * @param {any} object has the field as text, or as base64
 * @param {string} name
 */
function bytesOf(object, name) {
  return name in object
    ? Buffer.from(object[name])
    : Buffer.from(object[`${name}_base64`], "base64");
}

/**
 * @param {Buffer} content
 * @param {number} generation
 */
function nodeOf(content, generation) {
  return { content, text: content.toString(), generation };
}

/** @type {View<Node | null>} */
const NODE = {
  route: "/v1/nodes/",
  missing: () => null,
  decode: (response) => nodeOf(response.body, generationOf(response)),
};

/** @type {View<Child[]>} */
const CHILDREN = {
  route: "/v1/children/",
  missing: () => [],
  decode: (response) =>
    parse(response)?.children?.map((/** @type {any} */ child) => ({
      name: child.name,
      held: child.held === true,
      ...nodeOf(bytesOf(child, "content"), child.content_generation),
    })),
};

/** @type {View<Leader | null>} */
const LEADER = {
  route: "/v1/leaders/",
  missing: () => null,
  decode(response) {
    const body = parse(response);
    if (!body?.sequencer) return undefined;
    return {
      value: bytesOf(body, "value").toString(),
      token: body.token,
      sequencer: body.sequencer,
    };
  },
};

/**
 * With a known ETag, it waits for another, and returns the known one if nothing has changed.
 * @template T
 * @param {Gateway} gateway
 * @param {View<T>} view
 * @param {string} path
 * @param {AbortSignal} [signal]
 * @returns {Promise<{ value: T, etag: string }>}
 */
async function read(gateway, view, path, signal, known = "") {
  checkPath(path);
  const response = await gateway.send({
    method: "GET",
    target: view.route + escapePath(path) + (known && `?wait_ms=${WATCH_WAIT}`),
    headers: known ? { "if-none-match": known } : {},
    timeout: CALL_TIMEOUT,
    signal,
  });
  const { status, etag } = response;
  const isUnchanged = status === 304 && known !== "";
  let value;
  if (isUnchanged || (status === 404 && etag === '"0"')) value = view.missing();
  else if (status === 200 && generationOf(response)) value = view.decode(response);
  if (value === undefined) throw gateway.refusal(path, response);
  gateway.heard(response);
  return { value, etag: isUnchanged ? known : etag };
}

/**
 * @template T
 * @param {Gateway} gateway
 * @param {View<T>} view
 * @param {string} path
 * @param {AbortSignal | undefined} signal
 * @param {(error: CoordError) => void} report
 * @returns {AsyncGenerator<T, void>}
 */
async function* watch(gateway, view, path, signal, report) {
  const retries = new Retrier(gateway, report);
  for (let known = ""; ; ) {
    let state;
    try {
      state = await read(gateway, view, path, signal, known);
    } catch (error) {
      signal?.throwIfAborted();
      await wait({ timeout: retries.pauseAfter(asFailure(error)), signal });
      continue;
    }
    retries.succeeded();
    if (state.etag !== known) yield state.value;
    known = state.etag;
  }
}

/**
 * Resolves with the new generation, or with 0 after a DELETE.
 * @param {Gateway} gateway
 * @param {string} path
 * @param {Pick<Request, "method" | "body">} request
 * @param {PutOptions} options
 */
async function write(gateway, path, request, { ifGeneration, ifAbsent, ifHeld, signal }) {
  checkPath(path);
  if (request.method === "PUT" && !isUint8Array(request.body)) checkText("content", request.body);
  const fence = ifHeld === undefined ? "" : `?if_seq=${encodeURIComponent(ifHeld.sequencer)}`;
  const headers = {
    ...(ifGeneration !== undefined && { "if-match": `"${ifGeneration}"` }),
    ...(ifAbsent && { "if-none-match": "*" }),
  };
  const target = NODE.route + escapePath(path) + fence;
  const whole = { ...request, target, headers, signal, timeout: CALL_TIMEOUT };
  const response = await change(gateway, path, whole, (answer) =>
    request.method === "PUT"
      ? answer.status === 200 && generationOf(answer)
      : answer.status === 204,
  );
  return generationOf(response);
}

/**
 * Makes a request that must not be applied twice.
 * @param {Gateway} gateway
 * @param {string} path
 * @param {Request} request
 * @param {(response: Response) => unknown} isSuccess
 */
async function change(gateway, path, request, isSuccess) {
  let response;
  try {
    response = await gateway.send(request);
    if (!isSuccess(response)) throw gateway.refusal(path, response);
    gateway.heard(response);
    return response;
  } catch (error) {
    const failure = asFailure(error);
    // A proxy's 5xx leaves open whether it has passed the request on.
    if (failure.code !== "UNREACHABLE" || isUnsent(failure) || (response && response.status < 500))
      throw failure;
    throw new CoordError("MAYBE_APPLIED", `"${path}": ${failure.message}`, { cause: failure });
  }
}

module.exports = { CALL_TIMEOUT, CHILDREN, LEADER, NODE, change, read, watch, write };
