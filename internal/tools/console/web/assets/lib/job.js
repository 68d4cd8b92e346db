// Runs a bulk job of the back end. One request does the work, and others ask how far it has come.

import { request } from './api.js';

const pollMillis = 250;

export class Job {
  #id = crypto.getRandomValues(new Uint32Array(2)).join('-');
  #stopping = false;

  /** The job ends with the view. onProgress gets a report: { done: { keys, sample }, skipped: { [reason]: same } }. */
  constructor(view, onProgress) {
    Object.assign(this, { view, onProgress });
  }

  /** Asks the job to end after its present batch, so that its last report is exact. */
  stop() {
    this.#stopping = true;
  }

  /**
   * Returns the last report, together with stopped, error (a text) and the blob of an export. It throws if the job did
   * not begin, or if its outcome is unknown.
   */
  async run(options, { file, confirm } = {}) {
    const { node, db, signal } = this.view;
    const transfer = request('bulk', { node, db, id: this.#id, ...options }, { signal, confirm, file })
      .then(async (response) => ({ blob: await response.blob() }))
      .catch((failure) => ({ failure }));
    const tick = () => new Promise((resolve) => setTimeout(resolve, pollMillis));
    while (!(await Promise.race([transfer, tick()]))) {
      const status = await this.#status();
      if (status) this.onProgress(status);
    }
    const { blob, failure } = await transfer;
    const status = await this.#status();
    // A job that ends early breaks off its upload. Its status then explains more than the failed transfer.
    if (failure && !status?.error && !status?.stopped) throw failure;
    if (!status?.ended) throw new Error('The console did not report the result.');
    return { ...status, blob };
  }

  /** A failed poll returns null, since the job itself continues. */
  #status() {
    return this.view.post('bulk/status', { id: this.#id, stop: this.#stopping }).catch(() => null);
  }
}
