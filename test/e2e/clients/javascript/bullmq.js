'use strict';

// BullMQ: bullmq.js URL. One queue, one worker, and its events. doc.go names the checks.

const IORedis = require('ioredis');
const { FlowProducer, Queue, QueueEvents, Worker } = require('bullmq');
const { ask, strange, url } = require('./application.js');
const { assert, rejects, run, within } = require('./checks.js');

const TIMEOUT = 30000; // for a job and all that may delay it

const connect = (address) => new IORedis(address, { maxRetriesPerRequest: null });
const connection = connect(url);
const queue = new Queue('work', { connection });
const events = new QueueEvents('work', { connection });
const flows = new FlowProducer({ connection });
const ticks = [];

const worker = new Worker('work', async (job) => {
  if (job.name === 'tick') return ticks.push(job.id);
  if (job.name === 'third time' && job.attemptsMade < 2) throw new Error('not yet');
  if (job.name === 'broken') throw new Error('as it should');
  return job.data.x * 2;
}, { connection, concurrency: 4 });

for (const part of [connection, queue, events, worker]) part.on('error', () => {}); // they go on by themselves

const result = async (job) => job.waitUntilFinished(events, TIMEOUT);
const double = async (x, options) => result(await queue.add('double', { x }, options));

const checks = {
  async password() {
    const stranger = new IORedis(strange, { lazyConnect: true });
    stranger.on('error', () => {});
    await rejects(new Queue('work', { connection: stranger, skipWaitingForReady: true }).add('double', {}), 'NOAUTH');
    stranger.disconnect();
  },

  async jobs() {
    const jobs = await queue.addBulk([1, 2, 3, 4, 5].map((x) => ({ name: 'double', data: { x } })));
    assert.deepEqual(await Promise.all(jobs.map(result)), [2, 4, 6, 8, 10]);
    await rejects(result(await queue.add('broken', {})), 'as it should');
    assert.equal(await queue.getFailedCount(), 1);
  },

  async delayed() {
    const added = Date.now();
    assert.equal(await double(1, { delay: 300 }), 2);
    assert.ok(Date.now() - added >= 300, 'it came too early');
  },

  async retries() {
    const job = await queue.add('third time', { x: 4 }, { attempts: 5, backoff: { type: 'exponential', delay: 10 } });
    assert.equal(await result(job), 8);
  },

  async repeated() {
    await queue.upsertJobScheduler('clock', { every: 100 }, { name: 'tick' });
    await within(() => ticks.length >= 3, 'three ticks');
    assert.equal(await queue.removeJobScheduler('clock'), true);
  },

  async flow() {
    const children = [1, 2].map((x) => ({ name: 'double', queueName: 'work', data: { x } }));
    const { job } = await flows.add({ name: 'double', queueName: 'work', data: { x: 9 }, children });
    assert.equal(await result(job), 18);
    assert.deepEqual(Object.values(await job.getChildrenValues()).sort(), [2, 4]);
  },

  async cut() {
    await ask('cut');
    assert.equal(await double(5), 10);
  },

  async restart() {
    const later = await queue.add('double', { x: 6 }, { delay: 1000 });
    await ask('restart');
    assert.equal(await result(later), 12);
    assert.equal(await double(7), 14);
  },

  async full() {
    await ask('full');
    await rejects(queue.add('double', { x: 8 }), 'OOM');
    await ask('room');
    assert.equal(await double(8), 16);
  },
};

run(async () => {}, async () => {}, checks);
