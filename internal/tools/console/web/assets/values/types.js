// The viewer of each type. A viewer gets a Key and an object that outlasts reloads, and promises what to show.

import { orElse } from '../lib/api.js';
import { badge, note } from '../lib/widgets.js';

/** Returns a viewer whose module loads on first use. */
const lazy = (path, name) => async (key, kept) => (await import(path))[name](key, kept);

/** By the reply to TYPE. */
const types = new Map([
  ['string', ['string', lazy('./string.js', 'string')]],
  ['hash', ['hash', lazy('./hash.js', 'hash')]],
  ['list', ['list', lazy('./collections.js', 'list')]],
  ['set', ['set', lazy('./collections.js', 'set')]],
  ['zset', ['sorted set', lazy('./collections.js', 'sortedSet')]],
  ['stream', ['stream', lazy('./stream.js', 'stream')]],
  ['array', ['array', lazy('./collections.js', 'array')]],
  ['pathhash', ['path hash', lazy('./collections.js', 'pathHash')]],
  ['ReJSON-RL', ['JSON', lazy('./json.js', 'json')]],
  ['TSDB-TYPE', ['time series', lazy('./series.js', 'timeSeries')]],
  ['vectorset', ['vector set', lazy('./vectors.js', 'vectorSet')]],
  ['MBbloom--', ['Bloom filter', lazy('./sketches.js', 'bloom')]],
  ['MBbloomCF', ['cuckoo filter', lazy('./sketches.js', 'cuckoo')]],
  ['CMSk-TYPE', ['count-min sketch', lazy('./sketches.js', 'countMin')]],
  ['TopK-TYPE', ['top-k', lazy('./sketches.js', 'topK')]],
  ['TDIS-TYPE', ['t-digest', lazy('./sketches.js', 'digest')]],
  ['trietype0', ['suggestions', lazy('./sketches.js', 'suggestions')]],
]);

export const typeChoices = [...types].map(([type, [name]]) => [type, name]);
export const typeName = (type) => types.get(type)?.[0] ?? type;
export const viewerOf = (type) =>
  types.get(type)?.[1] ?? (async () => note('The console has no viewer for this type.'));

/** Returns the reply to TYPE for each key name, or "none" where the server returns an error. */
export const typesOf = async (view, names) =>
  (await view.run(names.map((name) => ['TYPE', name]))).map((reply) => orElse(reply, 'none'));

export const typeBadge = (type = 'none') => type !== 'none' && badge(typeName(type));
