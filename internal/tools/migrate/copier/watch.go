package copier

import (
	"cmp"
	"context"
	"slices"

	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/verify"
)

// maxWritten is how many keys a watch names.
const maxWritten = 10

// Watch forgets the keys that clients have written so far, and notes those that they write from now on.
func (c *Copier) Watch() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.written = map[dbKey]bool{}
}

// Note counts keys of a database as written, and reports whether the watch has room for more.
func (c *Copier) Note(db int, keys ...string) (hasRoom bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for written := c.written; written != nil && len(written) < maxWritten; keys = keys[1:] {
		if len(keys) == 0 {
			return true
		}
		written[dbKey{db, keys[0]}] = true
	}
	return false
}

// Written names the first keys that clients have written since Watch.
func (c *Copier) Written() (names []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for k := range c.written {
		names = append(names, verify.Example{DB: k.db, Key: k.key}.String())
	}
	slices.Sort(names)
	return names
}

// Hold keeps the copier from changing the targets until the next Start. It still reads the source's writes.
func (c *Copier) Hold(ctx context.Context) error {
	return c.askAll(ctx, func(w *worker, _ context.Context) error {
		w.isHeld = true
		return nil
	})
}

// noteWrites passes the keys of effects to the watch, unless they come from no client. It must see the targets as they
// are before those effects.
func (w *worker) noteWrites(ctx context.Context, effects []*effect) error {
	var lapsed dbKey // a hash is deleted right after its last field
	for _, e := range effects {
		if len(e.keys) == 0 || !w.Note(0) {
			continue
		}
		if e.is("evicted", "PFCOUNT") || e.is("DEL", "UNLINK") && e.keys[0] == lapsed {
			continue
		}
		switch isExpiry, err := w.isExpiry(ctx, e); {
		case err != nil:
			return err
		case isExpiry:
			lapsed = e.keys[0]
		default:
			w.Note(e.keys[0].db, e.keys[0].key)
		}
	}
	return nil
}

// isExpiry reports whether an effect only deletes a key or a field whose time has come. In the stream, that looks like
// a client's deletion, so the target's copy has to tell.
func (w *worker) isExpiry(ctx context.Context, e *effect) (bool, error) {
	const noExpiry, slackMillis = -1, 1000
	if w.options.Events || !e.is("DEL", "UNLINK", "HDEL") {
		return false, nil
	}
	key := e.keys[0].key
	question := remote.Command{"PTTL", key}
	if e.is("HDEL") {
		question = remote.Command{"HPTTL", key, "FIELDS", "1", e.command[2]}
	} else if len(e.command) > 2 {
		return false, nil
	}
	t := w.targetOf(slotOf(key))
	if err := t.Select(ctx, w.options.Selection.TargetOf(e.db)); err != nil {
		return false, err
	}
	reply, err := t.Do(ctx, question...)
	if remote.Refused(err) && !remote.MayBeFailover(err) {
		return false, nil
	}
	left := cmp.Or(reply.At(0).Int(), reply.Int())
	return left != noExpiry && (left <= slackMillis || w.isHeld), err // applications may have extended it on the target
}
