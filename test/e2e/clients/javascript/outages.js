'use strict';

// What the programs of TestOutages share: PROGRAM URL FAULT...

const { ask, url } = require('./application.js');

const PATIENCE = 20000; // milliseconds, once the server is back

const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

// until repeats probe until it returns something true. A probe that fails is repeated too.
async function until(what, probe) {
  const deadline = Date.now() + PATIENCE;
  while (!(await soon(probe()).catch(() => false))) {
    if (Date.now() > deadline) throw new Error(`not in time: ${what}`);
    await sleep(100);
  }
}

// soon is promise, unless that takes too long.
const soon = (promise) => Promise.race([promise, sleep(PATIENCE).then(() => Promise.reject(new Error('no answer')))]);

// later keeps a rejection of promise from ending the process before a check has awaited it.
function later(promise) {
  promise.catch(() => {});
  return promise;
}

// throughOutages runs scenario once for each fault. The scenario calls strike with what to do while the server is down,
// and returns its checks and a function that closes its connections.
async function throughOutages(scenario) {
  for (const fault of process.argv.slice(3)) {
    await ask('prepare');
    const { close, ...checks } = await scenario(async (meanwhile) => {
      await ask(`down ${fault}`);
      await Promise.all([meanwhile(), ask('up')]);
    });
    for (const [name, check] of Object.entries(checks)) {
      try {
        await soon(check());
        console.log(`ok ${fault}/${name}`);
      } catch (e) {
        console.log(`failed ${fault}/${name}: ${String(e.message).replaceAll('\n', ' ').slice(0, 300)}`);
      }
    }
    await close();
  }
  process.exit(0);
}

module.exports = { later, sleep, throughOutages, until, url };
