// Answers the requests that cluster_client_test.go describes. The arguments are a library and the ports of the seeds.
const readline = require("node:readline");
const { Cluster } = require("ioredis");
const { createCluster } = require("redis");

const [name, ...ports] = process.argv.slice(2);
const seeds = ports.map((port) => ({ host: "127.0.0.1", port: Number(port) }));

async function nodeRedis() {
  const cluster = createCluster({ rootNodes: seeds.map((socket) => ({ socket })) }).on("error", console.error);
  await cluster.connect();
  async function* scan() {
    for await (const keys of cluster.scanIterator()) yield* keys;
  }
  return {
    append: (key, token) => cluster.rPush(key, token),
    configure: () => cluster.configSet("maxmemory-samples", "6").then(() => cluster.aclSetUser("reader", "off")),
    keys: scan(),
  };
}

// ioredis leaves it to the application to visit the nodes.
function ioredis() {
  const cluster = new Cluster(seeds).on("error", console.error);
  const configure = (node) => node.config("SET", "maxmemory-samples", "6").then(() => node.acl("SETUSER", "reader"));
  async function* scan() {
    for (const node of cluster.nodes("master")) {
      for await (const keys of node.scanStream({ highWaterMark: 1 })) yield* keys;
    }
  }
  return {
    append: (key, token) => cluster.rpush(key, token),
    configure: () => Promise.all(cluster.nodes("all").map(configure)),
    keys: scan(),
  };
}

// Each list has a queue in its slot, whose worker appends the names of the jobs.
function bullMQ() {
  const { Queue, Worker } = require("bullmq");
  const cluster = new Cluster(seeds).on("error", console.error);
  const queues = new Map();
  function queueOf(key) {
    if (!queues.has(key)) {
      const options = { connection: cluster, prefix: key };
      const worker = new Worker("appends", (job) => cluster.rpush(key, job.name), options);
      queues.set(key, new Queue("appends", options));
      for (const part of [worker, queues.get(key)]) part.on("error", console.error);
    }
    return queues.get(key);
  }
  return { append: (key, token) => queueOf(key).add(token, {}, { attempts: 10 }) };
}

const connect = { "node-redis": nodeRedis, ioredis, BullMQ: bullMQ }[name];
let library;

async function serve(verb, ...args) {
  library ??= await connect();
  if (verb === "scan") return (await library.keys.next()).value ?? "";
  await library[verb](...args);
  return "";
}

async function main() {
  console.log("answer ok");
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const describe = (error) => `${error.constructor.name} ${error.message}`;
    console.log("answer", await serve(...line.split(" ")).then((result) => `ok ${result}`, describe));
  }
  process.exit(0);
}

main();
