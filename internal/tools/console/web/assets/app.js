// Signs in, and shows the screen that the URL names.

import { hasSession, logIn, logOut, post } from './lib/api.js';
import { openDialog } from './lib/dialog.js';
import { button, fill, form, h, input } from './lib/dom.js';
import { state, View } from './lib/view.js';
import { column, note, problem, table } from './lib/widgets.js';
import { header, oneNodeNotice } from './screens/header.js';
import { Prompt } from './screens/prompt.js';

// Each is the function of that name in screens/<name>.js. It loads on demand, since each file delays the first paint.
const screens = [
  ['overview', 'Overview'],
  ['keys', 'Keys'],
  ['slow', 'Why slow?'],
  ['trace', 'Trace'],
  ['clients', 'Clients'],
  ['topology', 'Topology'],
  ['queues', 'Queues'],
  ['search', 'Search'],
  ['users', 'Users'],
  ['settings', 'Settings'],
  ['backups', 'Backups'],
  ['reference', 'Reference'],
].map(([name, title], i) => ({ name, title, shortcut: '123456789sb0'[i] }));

const oneNodeScreens = ['slow', 'trace', 'clients', 'users', 'settings'];

const brand = () => h('.brand', h('img', { src: 'icon.svg', alt: '' }), 'Sigrun');

/** The parent of all views of a session. */
let root = null;

function showLogin(message) {
  root?.end();
  const user = input('User', 'default', { autocomplete: 'username' });
  const password = input('Password', '', { type: 'password', autocomplete: 'current-password' });
  const outcome = h('', Boolean(message) && problem(new Error(message)));
  const submit = () =>
    logIn({ user: user.value, password: password.value }).then(start, (error) => fill(outcome, problem(error)));
  fill(
    document.body,
    h(
      'main.login',
      brand(),
      note('Sign in with an ACL user of the server, or open the link that the console printed at startup.'),
      form(submit, user, password, h('button.primary', 'Sign in')),
      outcome,
    ),
  );
  password.focus();
}

function toggleTheme() {
  const { dataset } = document.documentElement;
  const isDark = dataset.theme ? dataset.theme === 'dark' : matchMedia('(prefers-color-scheme: dark)').matches;
  dataset.theme = isDark ? 'light' : 'dark';
  localStorage.setItem('sigrun-theme', dataset.theme);
}

function showShortcuts() {
  const shortcuts = [
    ['0 … 9, s, b', 'Go to a screen'],
    ['/', 'Go to the search box'],
    [':', 'Go to the prompt'],
    ['Esc', 'Leave a field, a dialog or the prompt'],
    ['↑ ↓ ← → Enter', 'Move through the key tree or a chart'],
    ['Ctrl Enter', 'Save in a dialog'],
    ['Tab', 'Complete a command or key name at the prompt'],
    ['Shift Enter', 'Insert a line break at the prompt'],
    ['Ctrl C', 'Cancel the running command'],
  ];
  const columns = [column('Key', ([key]) => h('kbd', key)), column('Action', ([, text]) => text, 'wide')];
  const dialog = openDialog(
    'Shortcuts',
    table(shortcuts, columns),
    h(
      'footer',
      button('Close', () => dialog.close()),
    ),
  );
}

function onShortcut(event, view, main, prompt) {
  if (event.ctrlKey || event.metaKey || event.altKey || document.querySelector('dialog')) return;
  if (event.key === 'Escape') main.focus();
  if (event.target.matches('input, textarea, select')) return;
  const screen = screens.find(({ shortcut }) => shortcut === event.key);
  const others = { '/': () => main.querySelector('input')?.focus(), ':': () => prompt.focus(), '?': showShortcuts };
  const action = screen ? () => location.assign(view.href(screen.name)) : others[event.key];
  if (!action) return;
  event.preventDefault();
  action();
}

async function showScreen(main, screen, view) {
  if (!screen.render) {
    fill(main, h('', { 'aria-busy': 'true' }));
    screen.render = (await import(`./screens/${screen.name}.js`))[screen.name];
    if (view.signal.aborted) return;
  }
  // A control that has changed the view keeps the focus. So does the prompt, where the user may be typing by now.
  const focused = main.className === screen.name && document.activeElement.getAttribute('aria-label');
  main.className = screen.name;
  fill(main, oneNodeScreens.includes(screen.name) && oneNodeNotice(view), screen.render(view));
  if (document.activeElement.closest('.prompt')) return;
  ((focused && main.querySelector(`[aria-label="${CSS.escape(focused)}"]`)) || main).focus();
}

function showConsole() {
  root?.end();
  root = new View('', {});
  const menu = button('', () => expandMenu(menu.ariaExpanded !== 'true'), 'menu'); // only visible on a phone
  const expandMenu = (expanded) => menu.setAttribute('aria-expanded', expanded);
  const links = h('.links', { onclick: () => expandMenu(false) });
  const top = h('.top');
  const main = h('main', { tabindex: -1 });
  const prompt = new Prompt(root);
  let view = null;
  let nodeView = null;

  const route = () => {
    if (linkToken()) return;
    view?.end();
    document.querySelector('dialog')?.close();
    view = View.fromLocation(root);
    const screen = screens.find(({ name }) => name === view.screen) ?? screens[0];
    view.screen = screen.name;
    if (view.node !== nodeView?.node) {
      nodeView?.end();
      nodeView = root.child({ node: view.node, db: 0 });
      fill(
        top,
        header(nodeView, (node) => view.go({ node, key: null })),
      );
    }
    fill(
      links,
      screens.map(({ name, title, shortcut }) =>
        h('a', { href: view.href(name), 'aria-current': name === screen.name && 'page' }, title, h('kbd', shortcut)),
      ),
    );
    fill(menu, screen.title);
    expandMenu(false);
    document.title = `${screen.title} · ${view.node} · Sigrun`;
    prompt.follow(view);
    showScreen(main, screen, view).catch((error) => fill(main, problem(error)));
  };

  fill(
    document.body,
    h(
      `.app.${state.session.production ? 'production' : ''}`,
      h(
        'nav',
        brand(),
        menu,
        links,
        button('Switch theme', toggleTheme, 'quiet'),
        button('Shortcuts', showShortcuts, 'quiet'),
        button('Sign out', logOut, 'quiet'),
      ),
      top,
      main,
      prompt.element,
    ),
  );
  addEventListener('hashchange', route, { signal: root.signal });
  addEventListener('keydown', (event) => onShortcut(event, view, main, prompt), { signal: root.signal });
  route();
}

const linkToken = () => /^#token=(\w+)/.exec(location.hash)?.[1];

async function start() {
  const token = linkToken();
  if (token) history.replaceState(null, '', location.pathname);
  try {
    // Without a token, a proxy may vouch for the user. With a session, a used link does no harm.
    if (!hasSession()) await logIn({ token });
    else if (token) await logIn({ token }).catch(() => {});
    state.session = await post('session');
    showConsole();
  } catch (error) {
    showLogin(error.message);
  }
}

document.documentElement.dataset.theme = localStorage.getItem('sigrun-theme') ?? '';
addEventListener('signedout', (event) => showLogin(event.detail));
addEventListener('hashchange', () => linkToken() && start());
start();
