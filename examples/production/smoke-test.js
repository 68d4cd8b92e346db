// Sends one job through a BullMQ queue, to check that a server and an application's credentials work.
// The exit status is 0 only if the job completes.
const { Queue, QueueEvents, Worker } = require('bullmq');

const TIMEOUT_SECONDS = 30;

function fail(error) {
  console.error(`Failed: ${error.message || error.code}`);
  process.exit(1);
}

async function main() {
  if (!process.env.REDIS_URL) throw new Error('set REDIS_URL to redis://user:password@host:port');

  // The prefix must match the user's key pattern, ~app:*.
  const options = { connection: { url: process.env.REDIS_URL }, prefix: 'app' };
  const queue = new Queue('smoke-test', options).on('error', fail);
  const events = new QueueEvents('smoke-test', options).on('error', fail);
  const worker = new Worker('smoke-test', async (job) => `Hello, ${job.data.name}.`, options).on('error', fail);

  await events.waitUntilReady();
  const job = await queue.add('greet', { name: 'Ada' });
  console.log(`The worker replied: ${await job.waitUntilFinished(events)}`);

  await job.remove();
  await Promise.all([worker.close(), events.close(), queue.close()]);
}

setTimeout(fail, TIMEOUT_SECONDS * 1000, new Error(`no result after ${TIMEOUT_SECONDS} seconds`)).unref();
main().catch(fail);
