// The reference of commands and settings. Its text is that of the cli's help and of the documentation.

import { failed } from '../lib/api.js';
import { button, fill, form, h, input } from '../lib/dom.js';
import { column, data, live, panel, table, topicLink } from '../lib/widgets.js';

let book = null;

/** Backticks enclose code. */
export const prose = (text = '') => text.split('`').map((part, i) => (i % 2 ? h('code', part) : part));

const section = (title, content) => Boolean(content) && [h('h3', title), content];

const definitions = (pairs) =>
  pairs &&
  h(
    'dl.terms',
    pairs
      .filter(([, text]) => text)
      .map(([term, text]) => [h('dt', term), h('dd', typeof text === 'string' ? prose(text) : text)]),
  );

const errorList = (errors) => errors?.map((e) => h('p', h('span.data.c31', e.message), h('br'), prose(e.cause)));

function commandPage(view, c) {
  const example = c.example?.map((step) => [h('b', `> ${step.command}\n`), `${step.reply}\n`]);
  return h(
    'article.prose',
    h('h1', c.name),
    h('pre.commands', c.syntax),
    h('p', prose(c.summary), ' ', prose(c.remarks)),
    definitions([
      ['Complexity', c.cost],
      ['ACL', c.categories],
      ['Since', c.since],
      ['Replaced by', c.replacedBy],
    ]),
    section(
      'Subcommands',
      c.subcommands?.map((name) => h('', topicLink(view, name))),
    ),
    section('Options', definitions(c.options?.map((option) => [h('code', option.name), option.text]))),
    section('Reply', c.reply && [h('p', prose(c.reply)), c.resp3 && h('p', 'In RESP3: ', prose(c.resp3))]),
    section('Errors', errorList(c.errors)),
    c.errorsLike && h('p', 'See also the errors of ', topicLink(view, c.errorsLike), '.'),
    section(
      'Example',
      (example || c.exampleNote) && [h('p', prose(c.exampleNote)), example && h('pre.commands', example)],
    ),
  );
}

function settingPage(view, s) {
  const current = () =>
    live(view, async () => {
      const [reply] = await view.run([['CONFIG', 'GET', s.name]]);
      return failed(reply) ? h('span.muted', reply.message) : data(reply[1]);
    });
  const isSecret = /pass|auth$|secret/.test(s.name);
  return h(
    'article.prose',
    h('h1', s.name),
    h('p', prose(s.text)),
    definitions([
      ['Type', s.type],
      ['Values', s.values],
      ['Default', h('code', s.default || '""')],
      ['On this node', !isSecret && current()],
      ['Can be set', s.change],
      ['Alias', s.alias],
      ['Note', s.noEffect ? 'Sigrun accepts this setting but ignores it.' : s.own && 'Not available in Valkey.'],
    ]),
  );
}

function page(view, topic = '') {
  const named = (entry) => [entry.name, entry.alias].some((name) => name?.toLowerCase() === topic.toLowerCase());
  const pages = [
    ...book.commands.filter(named).map((c) => commandPage(view, c)),
    ...book.settings.filter(named).map((s) => settingPage(view, s)),
  ];
  return pages.length
    ? pages
    : h('article.prose', h('h1', 'Errors that any command can return'), errorList(book.errors));
}

/** Returns the entries that have all words of a text, those with it in their names first. */
function find(text) {
  const words = text.toLowerCase().split(' ');
  const entries = [...book.commands, ...book.settings.map((s) => ({ ...s, summary: s.text, group: 'settings' }))];
  const matching = entries.filter((e) =>
    words.every((word) => `${e.name} @${e.group} ${e.summary}`.toLowerCase().includes(word)),
  );
  const rank = ({ name }) => (text && name.toLowerCase().includes(text.toLowerCase()) ? name.length : 1000);
  return matching.sort((a, b) => rank(a) - rank(b));
}

export function reference(view) {
  const box = input('Command, setting, keyword or group (@json)', view.params.q, { class: 'grow' });
  const details = h('');
  const close = button('Close', () => open(undefined), 'quiet.close');
  const pane = h(view.params.topic ? '.pane.open' : '.pane', panel('Reference', details, close));
  const open = (topic) => {
    pane.classList.toggle('open', topic !== undefined);
    view.remember({ topic, q: box.value || null });
    fill(details, page(view, topic));
  };
  const list = live(view, async () => {
    book ??= await view.post('reference');
    if (!details.hasChildNodes()) fill(details, page(view, view.params.topic));
    return table(
      find(box.value),
      [
        column('Name', ({ name }) => button(name, () => open(name), 'link.data')),
        column('Summary', ({ summary }) => h('span.muted', summary.replaceAll('`', '')), 'wide'),
      ],
      'Nothing matches.',
    );
  });
  box.addEventListener('input', list.refresh);
  return [
    form(() => book && open(find(box.value)[0]?.name), box),
    h('.split', panel('Commands and settings', list), pane),
  ];
}
