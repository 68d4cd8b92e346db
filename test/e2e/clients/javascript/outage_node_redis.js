'use strict';

// node-redis in TestOutages. doc.go names the checks. There is no check during, because node-redis sends the commands
// that it holds together with its handshake, and never sends one twice. Only a refused connection would keep them.

const { createClient } = require('redis');
const { throughOutages, until, url } = require('./outages.js');

const connect = () => createClient({ url }).on('error', () => {}).connect();

throughOutages(async (strike) => {
  const [main, subscriber] = [await connect(), await connect()];
  const heard = [];
  await subscriber.subscribe('news', (text) => heard.push(text));

  await strike(() => {});
  await until('a connection', () => main.ping());

  return {
    after: () => main.set('after', '1'),
    subscriber: () => until('a message', async () => (await main.publish('news', 'after')) && heard.length),
    close: () => [main, subscriber].forEach((client) => client.destroy()),
  };
});
