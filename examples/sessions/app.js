// A web server that keeps its sessions in Sigrun. Each user has one hash, with a field for each session.
const crypto = require('node:crypto');
const cookieParser = require('cookie-parser');
const express = require('express');
const { createClient } = require('redis');

const IDLE_SECONDS = 30 * 60;
const COOKIE_OPTIONS = { httpOnly: true, sameSite: 'lax', secure: process.env.NODE_ENV === 'production' };

const redis = createClient({ url: process.env.REDIS_URL ?? 'redis://localhost:6392' });
redis.on('error', (error) => console.error(`Reconnecting to Sigrun: ${error.code ?? error.message}`));

function locate(token) {
  const [user] = token.split('.');
  return { key: `sessions:${user}`, field: crypto.hash('sha256', token) };
}

async function createSession(user) {
  const token = `${user}.${crypto.randomBytes(32).toString('base64url')}`;
  const { key, field } = locate(token);
  await redis.multi().hSet(key, field, JSON.stringify({ user })).hExpire(key, field, IDLE_SECONDS).exec();
  return token;
}

async function requireSession(req, res, next) {
  const { key, field } = locate(String(req.cookies.session));
  const [data] = await redis.multi().hGet(key, field).hExpire(key, field, IDLE_SECONDS).exec();
  if (data === null) return res.status(401).send('Please sign in.\n');
  req.session = { ...JSON.parse(data), key, field };
  next();
}

const app = express();
app.use(express.urlencoded(), cookieParser());

// This example accepts any user name. Check the user's password here before you create a session.
app.post('/login', async (req, res) => {
  const user = String(req.body?.user ?? '');
  if (!/^\w+$/.test(user)) return res.status(400).send('A user name consists of letters, digits and underscores.\n');
  res.cookie('session', await createSession(user), COOKIE_OPTIONS);
  res.send('Signed in.\n');
});

app.get('/', requireSession, (req, res) => res.send(`Hello, ${req.session.user}.\n`));

app.post('/logout', requireSession, async (req, res) => {
  await redis.hDel(req.session.key, req.session.field);
  res.send('Signed out.\n');
});

app.post('/logout-everywhere', requireSession, async (req, res) => {
  await redis.del(req.session.key);
  res.send('Signed out on all devices.\n');
});

async function main() {
  await redis.connect();
  const server = app.listen(process.env.HTTP_PORT ?? 8392, '127.0.0.1', (error) => {
    if (error) throw error;
    console.log(`Ready to accept connections at http://127.0.0.1:${server.address().port}`);
  });
}

main();
