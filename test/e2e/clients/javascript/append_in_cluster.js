// Appends to lists in a cluster, as TestClusterOfShards asks. The arguments are a library and some members' ports.
const readline = require("node:readline");
const { Queue, Worker } = require("bullmq");
const { Cluster } = require("ioredis");

const [library, ...ports] = process.argv.slice(2);
const cluster = new Cluster(ports.map((port) => ({ host: "127.0.0.1", port: Number(port) })));
cluster.on("error", console.error); // it goes on by itself

// Each list has a queue in its slot, whose worker appends the names of the jobs.
const queues = new Map();

function queueOf(key) {
  if (!queues.has(key)) {
    const options = { connection: cluster, prefix: `{${key}}` };
    const worker = new Worker("appends", (job) => cluster.rpush(key, job.name), options);
    queues.set(key, new Queue("appends", options));
    for (const part of [worker, queues.get(key)]) part.on("error", console.error);
  }
  return queues.get(key);
}

const append = {
  ioredis: (key, token) => cluster.rpush(key, token),
  BullMQ: (key, token) => queueOf(key).add(token, {}, { attempts: 10 }),
}[library];

async function main() {
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const answer = await append(...line.split(" ")).then(() => "ok", String);
    console.log("answer", answer);
  }
  process.exit(0);
}

main();
