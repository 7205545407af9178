"use strict";

const { readFileSync } = require("node:fs");
const http = require("node:http");
const https = require("node:https");
const { urlToHttpOptions } = require("node:url");

const { Addresses } = require("./addresses.cjs");
const { CoordError, Farewell } = require("./errors.cjs");

const DEFAULT_ADDRESS = "http://127.0.0.1:7470";
const IDLE_TIMEOUT = 60_000; // shorter than the gateway's
const MAX_ANSWER_BYTES = 32 << 20; // above the largest listing

/**
 * @typedef {object} Endpoint Plain data, so that it can be sent to another thread.
 * @property {string} address as given, for messages
 * @property {http.RequestOptions} where
 * @property {string} prefix of each target
 * @property {Record<string, string>} headers
 *
 * @typedef {object} Request
 * @property {string} method
 * @property {string} target
 * @property {number} timeout
 * @property {Record<string, string>} [headers]
 * @property {string | Uint8Array} [body]
 * @property {AbortSignal} [signal]
 * @property {boolean} [isUrgent] it waits for no lookup of the gateway's name
 *
 * @typedef {{ status: number, etag: string, body: Buffer, resumes: boolean }} Response
 *
 * @typedef {Gateway["knowledge"]} Knowledge
 */

/** @param {string} address */
function locate(address) {
  if (address.startsWith("unix:"))
    return { where: { socketPath: address.slice("unix:".length) }, prefix: "" };
  let url;
  try {
    url = new URL(address.includes("://") ? address : `http://${address}`);
  } catch {
    // The next check reports it.
  }
  if (!url || !/^https?:$/.test(url.protocol) || /[?#@]/.test(address))
    throw new CoordError(
      "INVALID",
      `the gateway's address "${address}" is not an HTTP URL, HOST:PORT or unix:/PATH`,
    );
  const { protocol, hostname, port } = urlToHttpOptions(url);
  return { where: { protocol, hostname, port }, prefix: url.pathname.replace(/\/$/, "") };
}

/** @param {string} file */
function readToken(file) {
  let token;
  try {
    token = readFileSync(file, "utf8").trim();
  } catch (cause) {
    throw new CoordError("INVALID", `cannot read the token file: ${cause}`, { cause });
  }
  if (!/^[!-~]+$/.test(token))
    throw new CoordError("INVALID", `the token file ${file} must have one word of printable ASCII`);
  return token;
}

/**
 * @param {import("../index.cjs").CellOptions} options
 * @returns {Endpoint}
 */
function findEndpoint(options) {
  const address = options.address || process.env.COORD_GATEWAY || DEFAULT_ADDRESS;
  const file = options.tokenFile ?? process.env.COORD_GATEWAY_TOKEN_FILE;
  return {
    address,
    ...locate(address),
    headers: file ? { authorization: `Bearer ${readToken(file)}` } : {},
  };
}

/**
 * Refuses half of a surrogate pair, which UTF-8 would turn into another character.
 * @param {string} name
 * @param {unknown} text
 */
function checkText(name, text) {
  if (typeof text !== "string" || /\p{Surrogate}/u.test(text))
    throw new CoordError("INVALID", `${name}: must be a well-formed string`);
}

/**
 * A proxy would resolve "..", and so name another node. The gateway checks the rest.
 * @param {string} path
 */
function checkPath(path) {
  checkText("path", path);
  if (!path.startsWith("/"))
    throw new CoordError("INVALID", `"${path}": path: must begin with a slash`);
  if (path !== "/" && /\/\.{0,2}(\/|$)/.test(path))
    throw new CoordError("INVALID", `"${path}": path: has a component that is empty, '.' or '..'`);
}

/**
 * @param {Response} response
 * @returns {any} undefined if the body is not JSON
 */
function parse(response) {
  try {
    return JSON.parse(response.body.toString());
  } catch {
    return undefined;
  }
}

/** The connections to a gateway. Their number has no limit, so no request waits for another. */
class Gateway {
  #protocol;
  #agent;
  #addresses;
  /** Whether a gateway has ever answered. */
  reached = false;
  /** Whether its latest answer said that it runs with --state-dir. */
  resumes;

  /**
   * @param {Endpoint} endpoint
   * @param {import("node:dns").LookupAddress[]} [addresses]
   */
  constructor(endpoint, addresses = [], resumes = false) {
    this.#addresses = new Addresses(addresses);
    this.resumes = resumes;
    this.endpoint = endpoint;
    this.#protocol = endpoint.where.protocol === "https:" ? https : http;
    this.#agent = new this.#protocol.Agent({ keepAlive: true, timeout: IDLE_TIMEOUT });
  }

  /** Plain data, from which another thread makes its own Gateway. */
  get knowledge() {
    return { endpoint: this.endpoint, addresses: this.#addresses.known, resumes: this.resumes };
  }

  /**
   * Notes an answer that is a gateway's.
   * @param {Response} response
   */
  heard(response) {
    this.reached = true;
    this.resumes = response.resumes;
  }

  /**
   * Makes one request, and resolves with its answer whatever the status.
   * @param {Request} request
   * @returns {Promise<Response>}
   */
  send({ method, target, timeout, headers, body, signal, isUrgent }) {
    const { address, where, prefix } = this.endpoint;
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      // A spread of `where` would make a slow object, which Node copies several times.
      const options = {
        protocol: where.protocol,
        hostname: where.hostname,
        port: where.port,
        socketPath: where.socketPath,
        // Node 18 tries only the first address of a name, and the gateway listens on IPv4 by default.
        autoSelectFamily: true,
        method,
        signal,
        path: prefix + target,
        agent: this.#agent,
        lookup: isUrgent ? this.#addresses.remembered : this.#addresses.fresh,
        headers: Object.assign({}, this.endpoint.headers, headers),
      };
      const request = this.#protocol.request(options);
      const timer = setTimeout(() => request.destroy(new Error("timed out")), timeout);
      const fail = (/** @type {NodeJS.ErrnoException} */ cause) => {
        clearTimeout(timer);
        const text = `no answer from the gateway at ${address}: ${cause.message || cause.code}`;
        reject(signal?.aborted ? signal.reason : new CoordError("UNREACHABLE", text, { cause }));
      };
      request.on("error", fail).on("response", (response) => {
        /** @type {Buffer[]} */
        const chunks = [];
        let length = 0;
        response.on("error", fail).on("data", (chunk) => {
          chunks.push(chunk);
          length += chunk.length;
          if (length > MAX_ANSWER_BYTES) request.destroy(new Error("the answer is too large"));
        });
        response.on("end", () => {
          const resumes = response.headers["coord-resumes"] === "true";
          if (resumes && response.statusCode === 408) return fail(new Farewell());
          clearTimeout(timer);
          resolve({
            status: response.statusCode ?? 0,
            etag: response.headers.etag ?? "",
            body: Buffer.concat(chunks),
            resumes,
          });
        });
      });
      request.end(body);
    });
  }

  /**
   * The error that an unexpected answer stands for.
   * @param {string} path
   * @param {Response} response
   */
  refusal(path, response) {
    const body = parse(response);
    if (typeof body?.error !== "string" || typeof body.text !== "string") {
      // Another server may have the gateway's old address, so the next request dials anew.
      for (const socket of Object.values(this.#agent.freeSockets).flat()) socket?.destroy();
      return new CoordError(
        "UNREACHABLE",
        `the answer from ${this.endpoint.address} is not a Coord gateway's (HTTP status ${response.status})`,
      );
    }
    this.heard(response);
    if (response.status === 401)
      body.text =
        "the gateway refuses the token; set COORD_GATEWAY_TOKEN_FILE to a copy of its --token-file";
    return new CoordError(body.error, `"${path}": ${body.text}`);
  }

  close() {
    this.#agent.destroy();
  }
}

module.exports = { Gateway, checkPath, checkText, findEndpoint, parse };
