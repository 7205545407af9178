// testing.d.cts has the documentation.
"use strict";

const { spawn } = require("node:child_process");
const { randomInt } = require("node:crypto");
const { mkdtempSync, rmSync } = require("node:fs");
const { tmpdir } = require("node:os");
const { join } = require("node:path");

const { Cell } = require("./lib/cell.cjs");
const { wait } = require("./lib/retry.cjs");

// Below the ports that the kernel gives to outgoing connections.
const FIRST_PORT = 10_000;
const LAST_PORT = 32_000;
const MAX_STARTS = 10; // if the ports are taken
const READY_TIMEOUT = 60_000;

/** One of Coord's programs. It is stopped if this process exits first. */
class Program {
  said = "";
  isReady = false;
  #child;
  #stop = () => void this.#child.kill();

  /**
   * @param {string} name
   * @param {string[]} words
   */
  constructor(name, words) {
    const folder = process.env.COORD_BIN;
    const child = spawn(folder ? `${folder}/${name}` : name, words, {
      env: { ...process.env, COORD_TLS: "", COORD_CELL: "" },
      stdio: ["ignore", "pipe", "pipe"],
    });
    this.#child = child;
    process.on("exit", this.#stop);
    child.on(
      "error",
      (error) => (this.said += `${error.message}; install Coord, or set COORD_BIN`),
    );
    /** @type {Promise<number | null>} the exit code */
    this.ended = new Promise((resolve) => child.on("close", resolve)).finally(() =>
      process.off("exit", this.#stop),
    );
    /** Resolves when it has printed "ready", or has ended. */
    this.settled = new Promise((resolve) => {
      void this.ended.then(resolve);
      for (const stream of [child.stdout, child.stderr])
        stream.on("data", (text) => {
          this.said += text;
          this.isReady ||= /^ready$/m.test(this.said);
          if (this.isReady) resolve(undefined);
        });
    });
  }

  async stop() {
    this.#stop();
    await this.ended;
  }
}

class TestCell {
  #folder = mkdtempSync(join(tmpdir(), "coord-"));
  #port = randomInt(FIRST_PORT, LAST_PORT);
  #dev = new Program("coordd", [
    "dev",
    "--dir",
    join(this.#folder, "cell"),
    "--members",
    "1",
    "--port",
    `${this.#port}`,
    "--http",
    `${this.#port + 1}`,
  ]);
  address = `http://127.0.0.1:${this.#port + 1}`;
  cell = new Cell({ address: this.address, tokenFile: "" });

  static async start() {
    for (let attempt = 1; ; attempt++) {
      const server = new TestCell();
      await wait({ promise: server.#dev.settled, timeout: READY_TIMEOUT });
      if (server.#dev.isReady) return server;
      await server.close();
      if (attempt === MAX_STARTS || !server.#dev.said.includes("is taken"))
        throw new Error(`coordd dev did not start: ${server.#dev.said}`);
    }
  }

  /** @param {string} path */
  async revoke(path) {
    const force = new Program("coordctl", [
      "--endpoints",
      `127.0.0.1:${this.#port}`,
      "unlock",
      "--force",
      "--wait",
      "0s",
      "--",
      path,
    ]);
    if ((await force.ended) !== 0 && !force.said.includes(": revoked, but session"))
      throw new Error(`cannot revoke "${path}": ${force.said}`);
  }

  async close() {
    await this.cell.close();
    await this.#dev.stop();
    rmSync(this.#folder, { recursive: true, force: true });
  }
}

module.exports = { TestCell };
