'use strict';

// BullMQ in TestOutages. doc.go names the checks.

const IORedis = require('ioredis');
const { Queue, QueueEvents, Worker } = require('bullmq');
const { assert } = require('./checks.js');
const { later, sleep, throughOutages, until, url } = require('./outages.js');

let round = 0;

throughOutages(async (strike) => {
  const name = `work${round++}`;
  const connection = new IORedis(url, { maxRetriesPerRequest: null });
  const queue = new Queue(name, { connection });
  const events = new QueueEvents(name, { connection });
  const done = new Set();
  const worker = new Worker(name, async (job) => {
    done.add(job.name);
    return job.name;
  }, { connection });
  for (const part of [connection, queue, events, worker]) part.on('error', () => {}); // they go on by themselves
  await events.waitUntilReady();
  await queue.add('before', {});
  await until('the first job', async () => (await queue.getCompletedCount()) === 1);

  let adding;
  await strike(async () => {
    await sleep(200); // the client notices that its connection has closed
    adding = later(queue.add('during', {}));
  });

  return {
    async during() {
      await adding;
      await until('the job', async () => done.has('during'));
    },
    async after() {
      await queue.add('after', {});
      await until('the job', async () => done.has('after'));
    },
    async subscriber() {
      const job = await queue.add('watched', {}, { delay: 200 });
      assert.equal(await job.waitUntilFinished(events), 'watched');
    },
    async close() {
      await Promise.allSettled([worker.close(true), events.close(), queue.close()]);
      connection.disconnect();
    },
  };
});
