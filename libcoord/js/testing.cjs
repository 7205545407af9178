// testing.d.cts has the documentation.
"use strict";

const { spawn } = require("node:child_process");
const { randomInt } = require("node:crypto");
const { mkdtempSync, rmSync, writeFileSync } = require("node:fs");
const { tmpdir } = require("node:os");
const { join } = require("node:path");

const { Cell } = require("./lib/cell.cjs");
const { wait } = require("./lib/retry.cjs");

// Below the ports that the kernel gives to outgoing connections.
const FIRST_PORT = 10_000;
const LAST_PORT = 32_000;
const MAX_STARTS = 10; // if the ports are taken
const READY_TIMEOUT = 60_000;
const EXIT_PORT_TAKEN = 10; // coordd's exit status
const EXIT_NOT_FOUND = 127; // the shell's

// A shell script that runs its arguments until its input has a line or ends. The kernel ends that
// input when this process dies in any way. After such a stop, the script removes the folder $0. It
// exits with the command's status.
const SUPERVISOR = `exec 3<&0
trap '' HUP INT
"$@" 3<&- & dev=$!
{ read -r _ <&3; kill $dev; } >/dev/null 2>&1 & reader=$!
exec >/dev/null 2>&1
wait $dev; status=$?
kill $reader; wait
[ $status != 0 ] || command -p rm -rf -- "$0"
exit $status`;
const INSTALL = "install Coord, or set COORD_BIN";

/** @param {string} name */
function program(name) {
  return process.env.COORD_BIN ? `${process.env.COORD_BIN}/${name}` : name;
}

/** A child process, with what it has printed. */
class Child {
  said = "";
  hasOutput = false;
  isReady = false;
  #input;

  /**
   * @param {string} file
   * @param {string[]} words
   */
  constructor(file, words) {
    const child = spawn(file, words, { env: { ...process.env, COORD_TLS: "", COORD_CELL: "" } });
    this.#input = child.stdin;
    child.on("error", (error) => (this.said += `${error.message}; ${INSTALL}`));
    child.stdout.on("data", () => (this.hasOutput = true));
    /** @type {Promise<number | null>} the exit code */
    this.ended = new Promise((resolve) => child.on("close", resolve));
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

  /** Ends its input, and waits for its end. */
  async stop() {
    this.#input.destroy();
    await this.ended;
  }
}

class TestCell {
  #folder = mkdtempSync(join(tmpdir(), "coord-"));
  #port = randomInt(FIRST_PORT, LAST_PORT);
  #dev = new Child("/bin/sh", [
    "-c",
    SUPERVISOR,
    this.#folder,
    program("coordd"),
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
  tokenFile = "";
  cell = new Cell({ address: this.address, tokenFile: this.tokenFile });

  static async start() {
    for (let attempt = 1; ; attempt++) {
      const server = new TestCell();
      await wait({ promise: server.#dev.settled, timeout: READY_TIMEOUT });
      if (server.#dev.isReady) {
        server.#useToken();
        return server;
      }
      await server.close();
      const code = await server.#dev.ended;
      const said = server.#dev.said.trim() + (code === EXIT_NOT_FOUND ? `; ${INSTALL}` : "");
      if (attempt === MAX_STARTS || code !== EXIT_PORT_TAKEN)
        throw new Error(`coordd dev did not start: ${said}`);
    }
  }

  /** Copies the token that coordd has printed, if any. Its own file may be inside a container. */
  #useToken() {
    const token = /^http token: (\w+)/m.exec(this.#dev.said)?.[1];
    if (!token) return;
    this.tokenFile = join(this.#folder, "token");
    writeFileSync(this.tokenFile, token, { mode: 0o600 });
    this.cell = new Cell({ address: this.address, tokenFile: this.tokenFile });
  }

  /** @param {string} path */
  async revoke(path) {
    const force = new Child(program("coordctl"), [
      "--endpoints",
      `127.0.0.1:${this.#port}`,
      "-o",
      "json",
      "unlock",
      "--force",
      "--wait",
      "0s",
      "--",
      path,
    ]);
    await force.ended;
    // coordctl prints a result only if it has revoked the lock. Its exit status does not tell,
    // because that is also 1 while the revoked holder remains.
    if (!force.hasOutput) throw new Error(`cannot revoke "${path}": ${force.said}`);
  }

  async close() {
    await this.cell.close();
    await this.#dev.stop();
    rmSync(this.#folder, { recursive: true, force: true });
  }
}

module.exports = { TestCell };
