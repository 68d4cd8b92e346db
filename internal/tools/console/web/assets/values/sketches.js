// The types that cannot list what they hold, but answer questions about it.

import { chunks } from '../lib/api.js';
import { parse } from '../lib/bytes.js';
import { nameField } from '../lib/dialog.js';
import { form, h, input } from '../lib/dom.js';
import { count } from '../lib/format.js';
import { column, data, live, note, properties, table } from '../lib/widgets.js';

/**
 * Returns a viewer. ask answers a question about an item. add has the command that adds one, and the words that follow
 * the item. details says what can be said without a question.
 */
function sketch({ item = 'Item', ask, add: [command, ...suffix], details }) {
  return async (key) => {
    const box = input(item);
    const answer = live(key.view, async () => box.value && ask(key, parse(box.value)));
    const add = key.button('Add', () => ({
      fields: [nameField(item)],
      commands: (value) => [[command, key.name, value, ...suffix]],
    }));
    return [form(answer.refresh, box, h('button', 'Look up'), h('.tools', add)), answer, await details(key)];
  };
}

const info = (prefix) => async (key) => properties(await key.call(`${prefix}.INFO`));

const pairs = (rows, first, second) =>
  table(rows, [column(first, ([a]) => data(a), 'wide'), column(second, ([, b]) => data(b), 'number')]);

const filter = (prefix) =>
  sketch({
    ask: async (key, item) =>
      note((await key.call(`${prefix}.EXISTS`, item)) === '1' ? 'Probably in the filter.' : 'Not in the filter.'),
    add: [`${prefix}.ADD`],
    details: info(prefix),
  });

export const bloom = filter('BF');
export const cuckoo = filter('CF');

export const countMin = sketch({
  ask: async (key, item) => note(`The count is at most ${await key.call('CMS.QUERY', item)}.`),
  add: ['CMS.INCRBY', 1],
  details: info('CMS'),
});

export const topK = sketch({
  ask: async (key, item) => note(`The count is about ${await key.call('TOPK.COUNT', item)}.`),
  add: ['TOPK.ADD'],
  details: async (key) => [
    pairs(chunks(await key.call('TOPK.LIST', 'WITHCOUNT'), 2), 'Item', 'Count'),
    await info('TOPK')(key),
  ],
});

const quantiles = [0, 0.25, 0.5, 0.75, 0.9, 0.99, 0.999, 1];

export const digest = sketch({
  item: 'Value',
  ask: async (key, value) => note(`Fraction of observations up to this value: ${await key.call('TDIGEST.CDF', value)}`),
  add: ['TDIGEST.ADD'],
  async details(key) {
    const values = await key.call('TDIGEST.QUANTILE', ...quantiles);
    return [
      pairs(
        quantiles.map((q, i) => [q, values[i]]),
        'Quantile',
        'Value',
      ),
      await info('TDIGEST')(key),
    ];
  },
});

export const suggestions = sketch({
  item: 'Text',
  ask: async (key, prefix) =>
    pairs(chunks((await key.call('FT.SUGGET', prefix, 'WITHSCORES', 'MAX', 50)) ?? [], 2), 'Suggestion', 'Score'),
  add: ['FT.SUGADD', 1, 'INCR'],
  details: async (key) => note(`Suggestions: ${count(await key.call('FT.SUGLEN'))}`),
});
