// Lists of keys that the browser keeps, for each user and database.

import { state } from '../lib/view.js';

const maxNames = 20;
const maxLength = 1000;

function bookmarks(kind, storage) {
  const slot = (view) => `sigrun-${kind} ${location.pathname} ${state.session.seed} ${state.session.user} ${view.db}`;
  const list = (view) => JSON.parse(storage.getItem(slot(view))) ?? [];
  const set = (view, name, included) => {
    const names = list(view).filter((other) => other !== name);
    if (included && name.length <= maxLength) names.unshift(name);
    storage.setItem(slot(view), JSON.stringify(names.slice(0, maxNames)));
  };
  return { list, set };
}

export const pinned = bookmarks('pinned', localStorage);

// The name of a key may be a secret, such as the ID of a session. So these go when the user signs out.
export const recent = bookmarks('recent', sessionStorage);
