'use strict';

// ioredis in TestOutages. doc.go names the checks.

const Redis = require('ioredis');
const { assert } = require('./checks.js');
const { later, sleep, throughOutages, until, url } = require('./outages.js');

throughOutages(async (strike) => {
  const all = [];
  function connect(options) {
    const client = new Redis(url, { db: 3, ...options }).on('error', () => {});
    all.push(client);
    return client;
  }
  const [main, subscriber, waiter] = [connect(), connect(), connect()];
  const writers = Array.from({ length: 20 }, () => connect());
  const careful = connect({ autoResendUnfulfilledCommands: false }); // as applications that must not count twice set it
  await Promise.all(writers.map((writer) => writer.ping()));
  const heard = [];
  await subscriber.on('message', (_, text) => heard.push(text)).subscribe('news');
  const heardCarefully = [];
  await careful.on('message', (_, text) => heardCarefully.push(text)).subscribe('news');
  const sha = await main.script('LOAD', 'return 1');
  const popped = later(waiter.blpop('queue', 0));
  await until('the blocked client', async () => (await main.info('clients')).includes('blocked_clients:1'));

  const writes = [];
  await strike(async () => {
    await sleep(200); // the clients notice that their connections have closed
    writers.push(connect());
    writes.push(...writers.map((writer, i) => later(writer.set(`during:${i}`, 1))));
  });

  return {
    during: () => Promise.all(writes),
    after: () => Promise.all(writers.map((writer, i) => writer.set(`after:${i}`, 1))),
    async database() {
      assert.doesNotMatch(await main.info('keyspace'), /db0:/);
    },
    async blocked() {
      await main.rpush('queue', 'job');
      assert.deepEqual(await popped, ['queue', 'job']);
    },
    subscriber: () =>
      until('a message', async () => (await main.publish('news', 'after')) && heard.length && heardCarefully.length),
    script: () => main.evalsha(sha, 0),
    close: () => all.forEach((client) => client.disconnect()),
  };
});
