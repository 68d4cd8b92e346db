'use strict';

// bullmq.js HOST PORT JOBS adds so many jobs to a queue of BullMQ, works them off, and exits.

const { Queue, Worker } = require('bullmq');

const BULK = 100; // jobs that are added at once
const CONCURRENCY = 50;
const KEPT = 1000; // completed jobs

const connection = { host: process.argv[2], port: Number(process.argv[3]) };
const jobs = Number(process.argv[4]);

function fail(error) {
  console.error(error);
  process.exit(1);
}

function consume() {
  const send = async (job) => ({ sent: job.data.to });
  const worker = new Worker('mail', send, { connection, concurrency: CONCURRENCY, removeOnComplete: { count: KEPT } });
  let completed = 0;
  worker.on('completed', () => {
    completed++;
    if (completed === jobs) process.exit(0);
  });
  worker.on('failed', (_, error) => fail(error));
  worker.on('error', fail);
}

async function produce() {
  const queue = new Queue('mail', { connection });
  const mail = (n) => ({ name: 'send', data: { to: `user${n}@example.org`, body: 'x'.repeat(200) } });
  for (let first = 0; first < jobs; first += BULK) {
    const length = Math.min(BULK, jobs - first);
    await queue.addBulk(Array.from({ length }, (_, i) => mail(first + i)));
  }
}

consume();
produce().catch(fail);
