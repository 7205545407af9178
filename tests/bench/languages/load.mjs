// The load for JavaScript, on Coord or on etcd. README.md has its protocol.
import assert from "node:assert";
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { Cell } from "coord-client";
import { Etcd3, EtcdLockFailedError } from "etcd3";

function onCoord() {
  const cell = new Cell();
  return {
    lock: (path) => cell.withLock(path, { transient: true }, () => {}),
    contend: (path, work) => cell.withLock(path, { transient: true }, work),
    read: (path) => cell.get(path),
  };
}

function onEtcd(endpoint) {
  const folder = process.env.ETCD_LOAD_TLS;
  const credentials = folder && {
    rootCertificate: readFileSync(`${folder}/ca.pem`),
    privateKey: readFileSync(`${folder}/key.pem`),
    certChain: readFileSync(`${folder}/cert.pem`),
  };
  const client = new Etcd3({ hosts: `${folder ? "https" : "http"}://${endpoint}`, credentials });
  return {
    lock: (path) => client.lock(path).do(() => {}),
    // Its lock has no queue, so a contender tries again.
    async contend(path, work) {
      for (;;) {
        try {
          return await client.lock(path).do(work);
        } catch (error) {
          if (!(error instanceof EtcdLockFailedError)) throw error;
        }
      }
    },
    read: (path) => client.get(path).buffer(),
  };
}

const service = process.argv[2] ? onEtcd(process.argv[2]) : onCoord();
for await (const line of createInterface({ input: process.stdin })) {
  const [kind, path, ...numbers] = line.split(" ");
  const [workers, durationMs, pauseMs, workMs] = numbers.map(Number);
  const end = performance.now() + durationMs;
  const times = [];
  const work = async (_, worker) => {
    for (let number = 0; performance.now() < end; number++) {
      if (pauseMs > 0) await sleep(pauseMs);
      const began = performance.now();
      if (kind === "lock") await service.lock(`${path}-${worker}-${number}`);
      else if (kind === "contend") await service.contend(path, () => workMs && sleep(workMs));
      else assert(await service.read(path));
      times.push(Math.round((performance.now() - began) * 1000));
    }
  };
  await Promise.all(Array.from({ length: workers }, work));
  console.log(JSON.stringify(times));
}
