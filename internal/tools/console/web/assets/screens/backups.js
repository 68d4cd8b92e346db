// The snapshot and the AOF of one node, and the backups in the store that --backups names.

import { parts } from '../lib/api.js';
import { changeButton, openDialog } from '../lib/dialog.js';
import { button, fill, h } from '../lib/dom.js';
import { count, duration, plural, size, time } from '../lib/format.js';
import { state } from '../lib/view.js';
import { actions, badge, column, live, note, numbers, panel, problem, table } from '../lib/widgets.js';

const stateColors = { ok: 'good', done: 'good', running: 'accent', failed: 'bad' };

const statusRow = (status, title, ...lines) =>
  h(
    '.finding',
    badge(status, stateColors[status]),
    h(
      '',
      h('b', title),
      lines.map((line) => h('p', line)),
    ),
  );

function snapshotStatus(info) {
  const age = duration(Math.max(Math.floor(info.server_time_usec / 1e6) - info.rdb_last_save_time, 0));
  const changes = `${plural(info.rdb_changes_since_last_save, 'change')} since then.`;
  if (info.rdb_bgsave_in_progress === '1') return ['running', 'A snapshot is being written.'];
  if (info.rdb_last_bgsave_status === 'err') return ['failed', 'The last snapshot failed. Check the server log.'];
  // Until the first save, the server reports its startup as the time of the last one.
  return info.rdb_saves === '0'
    ? ['idle', `Started or last saved ${age} ago. ${changes}`]
    : ['ok', `Saved ${age} ago. ${changes}`];
}

function logStatus(info) {
  if (info.aof_enabled !== '1') return ['off', 'A crash loses all changes since the last snapshot.'];
  if (info.aof_last_write_status === 'err') return ['failed', 'The last write failed. Check the server log.'];
  if (info.aof_rewrite_in_progress === '1') return ['running', 'The file is being rewritten.'];
  if (info.aof_last_bgrewrite_status === 'err') return ['failed', 'The last rewrite failed. Check the server log.'];
  return ['ok', `${size(info.aof_current_size)} on disk.`];
}

async function persistence(view, refresh) {
  const info = parts(await view.call('INFO'), '\r\n', ':');
  const node = info.quorum_self ?? view.node;
  const row = (title, [status, text]) => statusRow(status, title, text);
  const save = () => ({
    title: 'Save a snapshot',
    text: `${node} writes a snapshot to its own disk in the background, replacing the previous one.`,
    commands: () => [['BGSAVE']],
  });
  return panel(
    `Persistence on ${node}`,
    [
      row('Snapshot (RDB)', snapshotStatus(info)),
      row(info.quorum_state ? 'Quorum log' : 'Append-only file (AOF)', logStatus(info)),
    ],
    changeButton(view, 'Save now', save, refresh),
  );
}

const shellWord = (word) => (/^[\w@%:/.-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);
const shellLine = (...words) => ['sigrun', ...words].map(shellWord).join(' ');

/** A sentence, and a command to copy. */
const instruction = (text, line) => [
  h(
    'p',
    text,
    ' ',
    button('Copy', () => navigator.clipboard.writeText(line), 'link'),
  ),
  h('pre.commands', line),
];

function showRestore({ store, url }, { id }) {
  const restore = (...options) => shellLine('restore', store, '--id', id, ...options);
  const dialog = openDialog(
    `Restore ${id}`,
    h(
      '.stack',
      h('p', "Run one of these commands on the console's machine."),
      instruction('Restore into the running server or cluster:', restore('--target', url)),
      h(
        'p.muted',
        'The target must be empty. Add --replace to delete all of its data first. ',
        'If it requires a password, set SIGRUN_TARGET_PASSWORD. ',
        url.startsWith('rediss') && 'Pass certificates with --target-cacert, --target-cert and --target-key.',
      ),
      instruction('Restore into a new data directory:', restore('--dir', 'restored')),
      instruction(
        'Test that the backup loads, without restoring it:',
        shellLine('backup', 'verify', store, '--id', id),
      ),
    ),
    h(
      'footer',
      button('Close', () => dialog.close()),
    ),
  );
}

/** Shows the latest backup or verification until it ends. Returns whether it was still running. */
async function followTask(view, element) {
  let wasRunning = false;
  do {
    const task = await view.post('backup-status');
    fill(element, task.state !== '' && statusRow(task.state, task.title, task.message, ...(task.warnings ?? [])));
    if (task.state !== 'running') return wasRunning;
    wasRunning = true;
  } while (await view.pause(1));
  return false;
}

const backupChange = (view, { store, url, name }) => ({
  title: 'Back up now',
  verb: 'Back up',
  text: 'You can leave this page, but signing out cancels the backup. In a cluster, all writes pause briefly.',
  preview: shellLine('backup', store, '--source', url, ...(name ? ['--name', name] : [])),
  commands: () => [],
  send: () => view.post('backup-take'),
});

function storedBackups(view) {
  const status = h('', { role: 'status' });
  const showError = (error) => fill(status, problem(error));
  const follow = () => followTask(view, status).then(list.refresh, showError);
  const verify = ({ id }) => view.post('backup-verify', { id }).then(follow, showError);
  const load = async () => {
    const listing = await view.post('backup-list');
    const buttons = (b) => [
      b.failedVerification && badge('failed verification', 'bad'),
      button('Verify', () => verify(b), 'quiet'),
      button('Restore…', () => showRestore(listing, b), 'quiet'),
    ];
    const columns = [
      numbers('Age', (b) => b.age, duration),
      column('Time', (b) => h('span', { title: b.id }, time(b.time))),
      column('Source', (b) => b.name, 'wide'),
      numbers('Keys', (b) => (b.name ? b.keys : null), count),
      numbers('Size', (b) => (b.name ? b.size : null), size),
      actions((b) => (b.problem ? badge(b.problem, 'bad') : buttons(b))),
    ];
    const content = [status, table(listing.backups, columns, 'There are no backups here yet.')];
    return panel(
      `Backups in ${listing.store}`,
      content,
      changeButton(view, 'Back up now', () => backupChange(view, listing), follow),
    );
  };
  const list = live(view, load); // not polled, because a listing reads every manifest
  followTask(view, status).then((wasRunning) => wasRunning && list.refresh(), showError);
  return list;
}

function setUp() {
  const { seed } = state.session;
  const store = '/var/backups/sigrun';
  const schedule = shellLine('backup', store, '--source', seed, '--every', '1h', '--keep', '48');
  return panel(
    'Set up backups',
    h(
      '.prose',
      h('p', 'The console was started without --backups. Keep backups on another disk, or in s3://bucket/prefix.'),
      instruction('Take a backup every hour, and keep the last 48:', schedule),
      instruction(
        'To list, take and verify backups here, restart the console:',
        shellLine('console', seed, '--backups', store),
      ),
    ),
  );
}

export const backups = (view) =>
  live(view, async () => {
    if ((await state.status).mode === 'sentinel')
      return note('A Sentinel has no data. Connect the console to the primary.');
    return h(
      '.stack',
      live(view, (refresh) => persistence(view, refresh), 3),
      state.session.hasBackups ? storedBackups(view) : setUp(),
    );
  });
