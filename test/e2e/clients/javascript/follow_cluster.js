// ioredis follows a changing cluster. The arguments are a node's port and the stages.
const assert = require("node:assert");
const { once } = require("node:events");
const { Cluster } = require("ioredis");

async function main([port, ...stages]) {
  const cluster = new Cluster([{ host: "127.0.0.1", port: Number(port) }]);
  const keys = Array.from({ length: 100 }, (_, i) => `key:${i}`);
  for (const [round, stage] of stages.entries()) {
    console.log("ask", stage);
    await once(process.stdin, "data");
    for (const key of keys) {
      assert.equal(await cluster.incr(key), round + 1);
    }
    for (const value of await Promise.all(keys.map((key) => cluster.get(key)))) {
      assert.equal(value, round + 1);
    }
    assert.equal(await cluster.eval("return redis.call('GET', KEYS[1])", 1, keys[0]), round + 1);
    assert.equal(await cluster.spublish("news", stage), 0);
    console.log("ok", stage);
  }
  process.exit(0);
}

main(process.argv.slice(2));
