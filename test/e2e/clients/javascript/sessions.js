'use strict';

// Express with its sessions in the server, by express-session and connect-redis:
// sessions.js URL. The requests come over HTTP. doc.go names the checks.

const express = require('express');
const session = require('express-session');
// The package can only be imported by name, and an import ignores NODE_PATH.
const { RedisStore } = require(`${process.env.NODE_PATH}/connect-redis/dist/connect-redis.js`);
const { createClient } = require('redis');
const { ask, strange, url } = require('./application.js');
const { assert, rejects, run, within } = require('./checks.js');

const client = createClient({ url });
client.on('error', () => {}); // a lost connection; the client mends it by itself
const store = new RedisStore({ client, ttl: 60 });
let site;

async function start() {
  await client.connect();
  const app = express();
  app.use(session({ store, secret: 'of no worth', resave: false, saveUninitialized: false }));
  app.get('/', (request, response) => {
    request.session.visits = (request.session.visits ?? 0) + 1;
    request.session.save((error) => (error ? response.status(500).send(error.message) : response.json(request.session.visits)));
  });
  app.get('/leave', (request, response) => request.session.destroy(() => response.json('gone')));
  app.use((error, request, response, next) => response.status(500).send(error.message));
  const server = app.listen(0, '127.0.0.1');
  await new Promise((resolve) => server.once('listening', resolve));
  site = `http://127.0.0.1:${server.address().port}`;
}

// Browser keeps one cookie.
class Browser {
  async get(path = '/') {
    const response = await fetch(site + path, { headers: this.cookie ? { cookie: this.cookie } : {} });
    this.cookie = response.headers.get('set-cookie')?.split(';')[0] ?? this.cookie;
    if (!response.ok) throw new Error(await response.text());
    return response.json();
  }
}

const browser = new Browser();

const checks = {
  async password() {
    const stranger = createClient({ url: strange, socket: { reconnectStrategy: false } });
    stranger.on('error', () => {});
    await rejects(stranger.connect().then(() => stranger.get('x')), 'NOAUTH');
    stranger.destroy();
  },

  async sessions() {
    for (const want of [1, 2, 3]) assert.equal(await browser.get(), want);
    const other = new Browser();
    assert.equal(await other.get(), 1);
    assert.equal(await new Promise((resolve, reject) => {
      store.length((error, n) => (error ? reject(error) : resolve(n)));
    }), 2);
    assert.equal(await other.get('/leave'), 'gone');
    assert.equal(await other.get(), 1);
  },

  async cut() {
    const before = await browser.get();
    await ask('cut');
    await within(() => client.isReady, 'a new connection');
    assert.equal(await browser.get(), before + 1);
  },

  async restart() {
    const before = await browser.get();
    await ask('restart');
    await within(() => client.isReady, 'a new connection');
    assert.equal(await browser.get(), before + 1);
  },

  async full() {
    const before = await browser.get();
    await ask('full');
    await rejects(browser.get(), 'OOM');
    await ask('room');
    assert.equal(await browser.get(), before + 1);
  },
};

run(start, async () => {}, checks);
