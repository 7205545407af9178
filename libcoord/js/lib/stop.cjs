"use strict";

const { CoordError } = require("./errors.cjs");

/** Controls a grant's signal. A signal and its error are costly, so it makes them only on demand. */
class Stop {
  /** @type {AbortController | undefined} */
  #controller;
  /** @type {string | undefined} */
  #releasedPath;

  get signal() {
    return this.#control().signal;
  }

  /** @param {unknown} reason */
  abort(reason) {
    this.#control().abort(reason);
  }

  /**
   * Aborts the signal with RELEASED, unless it has a reason already.
   * @param {string} path
   */
  release(path) {
    this.#releasedPath = path;
    this.#controller?.abort(
      new CoordError("RELEASED", `"${path}": the work has ended, and the lock is released`),
    );
  }

  #control() {
    if (!this.#controller) {
      this.#controller = new AbortController();
      if (this.#releasedPath !== undefined) this.release(this.#releasedPath);
    }
    return this.#controller;
  }
}

module.exports = { Stop };
