// A view is one screen with its parameters, as the fragment of the URL names it: #keys?node=…&db=2&key=…

import { failed, isUnknownCommand, must, post, request, revive } from './api.js';

/**
 * What all views share: the session as the back end describes it, a promise of the latest status of the chosen node,
 * and the replies to INFO that this page has collected.
 */
export const state = { session: null, status: null, samples: [] };

function toHash(screen, params) {
  const query = new URLSearchParams(Object.entries(params).filter(([, value]) => value != null));
  return query.size ? `#${screen}?${query}` : `#${screen}`;
}

export const words = (command) => command.map(String);

export class View {
  #controller = new AbortController();
  #noHistory = null;

  /** A view ends with its parent. Its requests and its polling end with it. */
  constructor(screen, params, parent) {
    this.screen = screen;
    this.params = params;
    this.signal = AbortSignal.any([this.#controller.signal, parent?.signal].filter(Boolean));
  }

  static fromLocation(parent) {
    const [, screen, query] = /^#?([^?]*)\??(.*)$/.exec(location.hash);
    return new View(screen, Object.fromEntries(new URLSearchParams(query)), parent);
  }

  /** Returns a view for a part of the screen that may end earlier, or that has other parameters. */
  child(changes = {}) {
    return new View(this.screen, { ...this.params, ...changes }, this);
  }

  end() {
    this.#controller.abort();
  }

  get node() {
    return this.params.node || state.session.seed;
  }

  get db() {
    return Number(this.params.db ?? state.session.db) || 0;
  }

  /** Returns the URL of another screen for the same node and database. */
  href(screen, params = {}) {
    return toHash(screen, { node: this.params.node, db: this.params.db, ...params });
  }

  /** Shows this screen anew with other parameters. null removes one. */
  go(changes) {
    this.remember(changes);
    dispatchEvent(new HashChangeEvent('hashchange'));
  }

  /** Changes only the URL, for a screen that updates itself. */
  remember(changes) {
    Object.assign(this.params, changes);
    const hash = toHash(this.screen, this.params);
    if (hash !== location.hash) history.pushState(null, '', hash);
  }

  request(name, body) {
    return request(name, { node: this.node, db: this.db, ...body }, { signal: this.signal });
  }

  post(name, body, confirm) {
    return post(name, { node: this.node, db: this.db, ...body }, { signal: this.signal, confirm });
  }

  /** Sends commands together, and returns their replies. */
  async run(commands, confirm) {
    return commands.length ? revive(await this.post('run', { commands: commands.map(words) }, confirm)) : [];
  }

  /** Sends one command, and throws an error reply. */
  async call(...command) {
    return must((await this.run([command]))[0]);
  }

  /** Calls HISTORY. A server without it is not asked again, since each refusal would count among its errors. */
  async history(...options) {
    const [reply] = this.#noHistory ? [this.#noHistory] : await this.run([['HISTORY', ...options]]);
    if (failed(reply) && isUnknownCommand(reply)) this.#noHistory = reply;
    return must(reply);
  }

  /** Waits for a time, and then until the tab is visible. It returns false if the view has ended. */
  async pause(seconds) {
    await new Promise((resolve) => setTimeout(resolve, seconds * 1000));
    while (document.hidden) {
      await new Promise((resolve) => document.addEventListener('visibilitychange', resolve, { once: true }));
    }
    return !this.signal.aborted;
  }
}
