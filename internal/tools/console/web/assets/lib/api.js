// Calls the console's back end, and takes RESP2 replies apart. A reply is null, a string of bytes, an array, or an
// Error. Numbers are strings too.

// Unlike a cookie, this storage is not shared with other ports of the host.
const tokenName = `sigrun-session ${location.pathname}`;

export const hasSession = () => localStorage.getItem(tokenName) !== null;

export async function logIn(credentials) {
  const { session } = await post('login', credentials);
  localStorage.setItem(tokenName, session);
}

export async function logOut() {
  await post('logout');
  sessionStorage.clear();
  endSession('');
}

function endSession(why) {
  localStorage.removeItem(tokenName);
  dispatchEvent(new CustomEvent('signedout', { detail: why }));
}

let active = true;
for (const type of ['keydown', 'pointerdown'])
  addEventListener(
    type,
    () => {
      active = true;
    },
    true,
  );

/** Returns the response to a call. A file follows the body. A failure throws an Error with the back end's code. */
export async function request(name, body = {}, { signal, confirm, file } = {}) {
  const token = localStorage.getItem(tokenName);
  const headers = { 'Content-Type': 'application/json', 'Sigrun-Session': token ?? '' };
  if (confirm) headers['Sigrun-Confirm'] = confirm;
  if (active) headers['Sigrun-Active'] = 'yes';
  active = false;
  const content = file ? new Blob([JSON.stringify(body), '\n', file]) : JSON.stringify(body);
  const response = await fetch(`api/${name}`, { method: 'POST', headers, body: content, signal }).catch((error) => {
    throw signal?.aborted ? error : new Error('The console is not responding.');
  });
  if (response.ok) return response;
  const failure = await response.json().catch(() => ({ message: `The console returned HTTP ${response.status}.` }));
  const isCurrent = name !== 'login' && token === localStorage.getItem(tokenName);
  if (failure.code === 'login' && isCurrent) endSession(failure.message);
  throw Object.assign(new Error(), failure);
}

export const post = async (name, body, options) => (await request(name, body, options)).json();

/** Converts the errors in a reply from their form in JSON. */
export function revive(reply) {
  if (Array.isArray(reply)) return reply.map(revive);
  return reply?.error === undefined ? reply : new Error(reply.error);
}

export const failed = (reply) => reply instanceof Error;

export function must(reply) {
  if (failed(reply)) throw reply;
  return reply;
}

export const orElse = (reply, fallback) => (failed(reply) || reply == null ? fallback : reply);

export const isUnknownCommand = (error) => /ERR unknown (sub)?command/i.test(error.message);

export const chunks = (list, n) =>
  Array.from({ length: Math.ceil(list.length / n) }, (_, i) => list.slice(i * n, i * n + n));

/** Returns alternating names and values as an object, which inherits nothing that a name could collide with. */
export function record(list) {
  const fields = Object.create(null);
  for (const [name, value] of chunks(list ?? [], 2)) fields[name] = value;
  return fields;
}

/** Parses text such as "a=1,b=2". */
export function parts(text, separator = ',', sign = '=') {
  const split = (part) => [part.slice(0, part.indexOf(sign)), part.slice(part.indexOf(sign) + 1)];
  return record(
    text
      .split(separator)
      .filter((part) => part.includes(sign))
      .flatMap(split),
  );
}

export const clientList = (text) =>
  text
    .split('\n')
    .filter(Boolean)
    .map((line) => parts(line, ' '));

export const sum = (list, of) => list.reduce((total, item) => total + Number(of(item) ?? 0), 0);

/** Returns the keys in all databases, from the fields of INFO. */
export const keyCount = (info) =>
  sum(
    Object.keys(info).filter((name) => /^db\d+$/.test(name)),
    (db) => parts(info[db]).keys,
  );
