'use strict';

// What the applications share beyond checks.js: URL is the server's address, and ask
// has the rig do something to the server; applications_test.go says what there is.

const readline = require('node:readline');

const url = process.argv[2];
const answers = readline.createInterface({ input: process.stdin })[Symbol.asyncIterator]();

async function ask(fault) {
  console.log(`ask ${fault}`);
  if ((await answers.next()).done) throw new Error('the rig is gone');
}

// strange is the address without the password.
const strange = url.replace(':secret@', '');

module.exports = { ask, strange, url };
