package copier

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/module/builtin"
	"sigrun/internal/tools/shared/remote"
)

// effect is a write of the source.
type effect struct {
	action  action
	db      int
	keys    []dbKey // all that it reads or writes
	command remote.Command
	offset  int64 // the end of the command in the stream
}

// action is what a worker does about an effect.
type action uint8

const (
	replayIfSafe action = iota // replay it if nothing is in doubt, and otherwise refresh its keys
	refreshKeys                // a replay could have another result
	ignore                     // it changes no key
	askForKeys                 // Sigrun does not know the command, so only the source can name its keys
	startOver                  // it may change any key
)

// actions has the commands that need more than their key specification. A name that ends with a dot stands for all
// commands of a module. The copier's caller copies functions and search definitions.
var actions = map[string]action{
	"publish": ignore, "spublish": ignore, "script": ignore, "function": ignore, "quorum": ignore,
	"ft.": ignore, "ft.sugadd": replayIfSafe, "ft.sugdel": replayIfSafe,

	"sort":     refreshKeys, // BY and GET read further keys
	"ts.":      refreshKeys, // compaction rules write further keys
	"topk.":    refreshKeys, // these two use chance
	"tdigest.": refreshKeys,

	"eval": startOver, "evalsha": startOver, // only from a Redis 6 that replicates whole scripts
	"ft.add": startOver, "ft.del": startOver, // these and the next ones can write documents
	"ft.drop": startOver, "ft._dropifx": startOver, "ft.dropindex": startOver, "ft._dropindexifx": startOver,
}

func actionOf(name string) action {
	if action, isListed := actions[name]; isListed {
		return action
	}
	module := name[:strings.Index(name, ".")+1]
	return actions[module]
}

// parseEffect describes a command of the replication stream, which ends at offset.
func parseEffect(db int, args [][]byte, offset int64) *effect {
	e := &effect{db: db, offset: offset, command: make(remote.Command, len(args))}
	for i, arg := range args {
		e.command[i] = string(arg)
	}
	name := strings.TrimPrefix(strings.ToLower(e.command[0]), "_") // the nodes of a Redis cluster run _FT.CREATE
	e.action = actionOf(name)
	if e.action == ignore || e.action == startOver {
		return e
	}

	spec := command.Select(builtin.CommandsByName()[name], args)
	if spec == nil || !spec.ArityOK(len(args)) {
		e.action = askForKeys
		return e
	}
	positions, _ := spec.AppendKeys(args, nil)
	for _, p := range positions {
		e.keys = append(e.keys, dbKey{db, e.command[p.Index]})
	}
	if other, ok := keyInOtherDB(name, e.command); ok {
		e.action, e.keys = refreshKeys, append(e.keys, other)
	}
	if len(e.keys) == 0 { // such as FLUSHALL and SWAPDB
		e.action = startOver
	}
	return e
}

// keyInOtherDB returns the destination of MOVE, or of COPY with the option DB.
func keyInOtherDB(name string, c remote.Command) (destination dbKey, ok bool) {
	var number string
	switch name {
	case "move":
		destination.key, number = c[1], c[2]
	case "copy":
		destination.key = c[2]
		for i := 3; i < len(c)-1; i++ {
			if strings.EqualFold(c[i], "db") {
				number = c[i+1]
			}
		}
	}
	if number == "" {
		return destination, false
	}
	db, err := strconv.Atoi(number)
	destination.db = db
	return destination, err == nil
}

// apply handles a batch, and advances the worker's position. If it fails, the position is still right, because the
// keys of all effects that it has not confirmed are stale.
func (w *worker) apply(ctx context.Context, b batch) error {
	for _, e := range b.effects {
		if err := w.findKeys(ctx, e); err != nil {
			return err
		}
	}
	if err := w.noteWrites(ctx, b.effects); err != nil {
		return err
	}
	for _, e := range b.effects {
		w.handle(e)
	}
	w.position = b.end
	if w.position.Offset >= w.aheadEnd {
		w.ahead = nil
	}
	for _, t := range w.targets {
		if err := t.replay(ctx); err != nil {
			return err
		}
	}
	return nil
}

// findKeys leaves an effect with only the keys that the worker copies. It returns ErrStartOver if it cannot name them.
func (w *worker) findKeys(ctx context.Context, e *effect) error {
	if e.action == askForKeys {
		reply, err := w.conn.Do(ctx, append(remote.Command{"COMMAND", "GETKEYS"}, e.command...)...)
		if err != nil && !remote.Refused(err) {
			return err
		}
		e.action = startOver
		for _, key := range reply.Texts() {
			e.action, e.keys = refreshKeys, append(e.keys, dbKey{e.db, key})
		}
	}
	if e.action == startOver && w.mayChangeSelection(e) {
		w.position = position{}
		return fmt.Errorf("%w, because %s has run %.30s", ErrStartOver, w.conn.Addr, strings.ToUpper(e.command[0]))
	}

	// A primary deletes the keys of slots that it has given away. Any other write there means that slots are moving.
	isForeign := func(k dbKey) bool { return !w.source.Slots.Has(slotOf(k.key)) }
	if slices.ContainsFunc(e.keys, isForeign) && !e.is("DEL", "UNLINK") {
		w.position = position{}
		return fmt.Errorf("%w, because slots have moved to %s", ErrStartOver, w.conn.Addr)
	}

	all := len(e.keys)
	isLeftOut := func(k dbKey) bool { return isForeign(k) || !w.options.Selection.Has(k.db, k.key) }
	e.keys = slices.DeleteFunc(e.keys, isLeftOut)
	if len(e.keys) < all {
		e.action = refreshKeys
	}
	return nil
}

// is reports whether the effect's command has one of the names.
func (e *effect) is(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(e.command[0], name) })
}

// mayChangeSelection reports whether an effect without keys may change selected ones.
func (w *worker) mayChangeSelection(e *effect) bool {
	return !e.is("FLUSHDB") || w.options.Selection.HasDB(e.db)
}

// handle queues an effect for its replay, or marks its keys as stale.
func (w *worker) handle(e *effect) {
	if len(e.keys) == 0 {
		return
	}
	w.writes.Add(1)
	w.reached.Offset = max(w.reached.Offset, e.offset)
	if !w.options.Replay || w.isHeld || e.action != replayIfSafe || w.isStale(e) {
		w.markStale(e)
		return
	}

	included := 0 // the keys whose values on the target already show this effect
	for _, k := range e.keys {
		if w.ahead[k] >= e.offset {
			included++
		}
	}
	switch t := w.commonTarget(e); {
	case included == len(e.keys):
	case included == 0 && t != nil:
		t.unconfirmed = append(t.unconfirmed, e)
	default:
		w.markStale(e)
	}
}

// commonTarget returns the target that takes a command with all keys of an effect, or nil.
func (w *worker) commonTarget(e *effect) *target {
	slot := slotOf(e.keys[0].key)
	t := w.targetOf(slot)
	inOtherSlot := func(k dbKey) bool { return slotOf(k.key) != slot }
	if t.isCluster && slices.ContainsFunc(e.keys[1:], inOtherSlot) {
		return nil
	}
	return t
}

func (w *worker) isStale(e *effect) bool {
	return slices.ContainsFunc(e.keys, func(k dbKey) bool { return w.stale.has(k.db, k.key) })
}

func (w *worker) markStale(e *effect) {
	for _, k := range e.keys {
		w.stale.add(k.db, k.key)
	}
}
