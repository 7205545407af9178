// A short program for node-zookeeper-client. test_foreign_clients.py has its output.
const { once } = require("node:events");
const { ACL, CreateMode, Exception, createClient } = require("node-zookeeper-client");

function call(target, method, ...values) {
  return new Promise((resolve, reject) =>
    target[method](...values, (error, ...results) => (error ? reject(error) : resolve(results))),
  );
}

async function main() {
  const zk = createClient(process.argv[2], { sessionTimeout: 30000 });
  zk.connect();
  await once(zk, "connected");

  await call(zk, "create", "/app", Buffer.from("one"));
  console.log("made", ...(await call(zk, "create", "/app/n-", CreateMode.EPHEMERAL_SEQUENTIAL)));
  let watcher;
  const event = new Promise((resolve) => (watcher = resolve));
  const [data, stat] = await call(zk, "getData", "/app", watcher);
  console.log(`read ${data}, version ${stat.version}, children ${stat.numChildren}`);
  await call(zk, "setData", "/app", Buffer.from("two"), 0);
  console.log(`event ${(await event).getType()}`);
  const refusal = await call(zk, "setData", "/app", Buffer.from("bad"), 0).catch((error) =>
    error.getCode(),
  );
  console.log(`stale write refused: ${Number(refusal === Exception.BAD_VERSION)}`);

  const [results] = await call(
    zk.transaction().check("/app", 1).setData("/app", Buffer.from("three")),
    "commit",
  );
  console.log(`transaction made version ${results[1].stat.version}`);

  zk.addAuthInfo("digest", Buffer.from("alice:secret"));
  await call(zk, "create", "/app/private", ACL.CREATOR_ALL_ACL);
  zk.close();
}

main();
