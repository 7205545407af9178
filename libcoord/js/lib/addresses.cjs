// Node looks names up in libuv's thread pool, which the work can fill for longer than a lease. So
// the requests about a claim use the addresses that the gateway's name had last.
"use strict";

const dns = require("node:dns");

/** @import { LookupFunction } from "node:net" */

class Addresses {
  #isRefreshing = false;

  /** @param {dns.LookupAddress[]} [known] */
  constructor(known = []) {
    this.known = known;
  }

  /**
   * Looks the name up, and remembers the result.
   * @type {LookupFunction}
   */
  fresh = (name, options, done) =>
    dns.lookup(name, { ...options, all: true }, (error, found) => {
      if (error) return done(error, []);
      this.known = found;
      this.#answer(options, done);
    });

  /**
   * Answers from memory, and looks the name up for the next connection.
   * @type {LookupFunction}
   */
  remembered = (name, options, done) => {
    if (this.known.length === 0) return this.fresh(name, options, done);
    process.nextTick(() => this.#answer(options, done));
    if (this.#isRefreshing) return;
    this.#isRefreshing = true;
    this.fresh(name, options, () => (this.#isRefreshing = false));
  };

  /**
   * @param {dns.LookupOptions} options
   * @param {Parameters<LookupFunction>[2]} done
   */
  #answer(options, done) {
    if (options.all) done(null, this.known);
    else done(null, this.known[0].address, this.known[0].family);
  }
}

module.exports = { Addresses };
