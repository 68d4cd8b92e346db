// Three teams share one server or group. The cache's team has three accidents, and the others must not notice.
// The exit status is 0 only if they have lost nothing.
const crypto = require('node:crypto');
const { Queue, QueueEvents, Worker } = require('bullmq');
const { Redis } = require('ioredis');

const SESSIONS = 1000;
const FLOOD_MEGABYTES = 40;
const LEAKED_CONNECTIONS = 50;

const server = new URL(process.env.REDIS_URL ?? 'redis://127.0.0.1:7301');
const databases = { cache: 1, queue: 2, sessions: 3 };
const urlOf = (team) => `redis://${team}:${team}-password@${server.host}/${databases[team]}`;

const times = (n, f) => Array.from({ length: n }, (_, i) => f(i));

/** Connects once, and fails with the server's reason. An application would let the client reconnect. */
async function connect(team) {
  const client = new Redis(urlOf(team), { lazyConnect: true, retryStrategy: null });
  await new Promise((resolve, reject) => client.on('error', reject).connect().then(resolve, reject)).catch((error) => {
    client.disconnect();
    throw error;
  });
  return client;
}

async function forgetTheTTL(cache) {
  for (let megabyte = 0; megabyte < FLOOD_MEGABYTES; megabyte++) {
    await Promise.all(times(100, (i) => cache.set(`page:${megabyte}:${i}`, crypto.randomBytes(10_000))));
  }
  const hasEvicted = (await cache.dbsize()) < 100 * FLOOD_MEGABYTES;
  return `The cache wrote ${FLOOD_MEGABYTES} MB without a TTL, and ${hasEvicted ? 'evicted its own keys' : 'kept it all'}.`;
}

async function storeAVideo() {
  const cache = await connect('cache');
  const [{ status }] = await Promise.allSettled([cache.set('video', crypto.randomBytes(5_000_000))]);
  cache.disconnect();
  return `Its value of 5 MB was ${status === 'rejected' ? 'refused' : 'stored'}.`;
}

/** The connections stay open until the program ends. */
async function leakConnections() {
  const attempts = await Promise.allSettled(times(LEAKED_CONNECTIONS, () => connect('cache')));
  const isLimited = attempts.some(({ status }) => status === 'rejected');
  return `It leaked ${LEAKED_CONNECTIONS} connections, and ${isLimited ? 'was stopped at its limit' : 'got them all'}.`;
}

async function main() {
  const sessions = await connect('sessions');
  const names = times(SESSIONS, (i) => `session:${i}`);
  await Promise.all(names.map((name) => sessions.set(name, 'signed in', 'EX', 1800)));

  const options = { connection: { url: urlOf('queue') } };
  const queue = new Queue('mail', options).on('error', fail);
  const job = await queue.add('greet', { name: 'Ada' });

  console.log(await forgetTheTTL(await connect('cache')));
  console.log(await storeAVideo());
  console.log(await leakConnections());

  const left = await sessions.exists(names);
  console.log(`Sessions left: ${left} of ${SESSIONS}.`);
  if (left < SESSIONS) throw new Error('users were signed out');

  const events = new QueueEvents('mail', options).on('error', fail);
  await events.waitUntilReady();
  new Worker('mail', async ({ data }) => `Hello, ${data.name}.`, options).on('error', fail);
  console.log(`A new worker ran the waiting job: ${await job.waitUntilFinished(events, 60_000)}`);
  await job.remove();
}

function fail(error) {
  console.error(`Failed: ${error.message || error.code}`);
  process.exit(1);
}

main().then(() => process.exit(0), fail);
