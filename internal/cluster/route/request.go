package route

import (
	"bytes"
	"slices"

	"sigrun/internal/base/event"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/exec/admission"
	"sigrun/internal/exec/session"
	"sigrun/internal/storage/keyspace"
)

// request is a command, or an EXEC with all of its commands.
type request struct{ *admission.Request }

// commands yields the command, and then each command of an EXEC. The keys of EXEC itself are those of its conditions.
func (q request) commands(yield func(*command.Spec, [][]byte) bool) {
	queue := q.Queue()
	if !yield(q.Spec, q.Argv) || queue == nil {
		return
	}
	for _, c := range queue.Commands {
		if !yield(c.Spec, c.Argv) {
			return
		}
	}
}

// keys returns the keys of one of the commands. They are valid until the next call.
func (q request) keys(spec *command.Spec, argv [][]byte) []keyspace.Key {
	if spec == q.Spec && !q.InScript {
		return q.Ctx.Keys
	}
	return q.Routing.Keys.Find(spec, argv)
}

// queues reports whether the command will be queued by MULTI instead of running now.
func (q request) queues() bool { return !q.InScript && q.Session.Queues(q.Spec) }

// slot returns the slot of the first key or admission.NoSlot, and whether all keys are in it.
func (q request) slot() (first int, single bool) {
	first = admission.NoSlot
	single = true
	if q.Queue() != nil && q.Session.Multi.WatchChanged() { // a watched key has changed, so EXEC will run nothing
		return first, single
	}
	note := func(slot int) {
		if first == admission.NoSlot {
			first = slot
		}
		single = single && slot == first
	}
	for spec, argv := range q.commands {
		for _, k := range q.keys(spec, argv) {
			note(k.Slot())
		}
		for _, name := range routedNames(spec, argv) {
			note(hashslot.Slot(name))
		}
	}
	return first, single
}

// routedNames returns the arguments that are routed like keys: shard channels, or a cursor.
func routedNames(spec *command.Spec, argv [][]byte) [][]byte {
	switch {
	case len(spec.Keys) == 0 || spec.Keys[0].Flags&command.KeyNotKey == 0:
		return nil
	case spec.Keys[0].Last < 0:
		return argv[1:]
	}
	return argv[1:2]
}

// writes reports whether a command writes, or runs a script that declares writes.
func (q request) writes() bool {
	knowsScripts := !q.queues()
	for spec, argv := range q.commands {
		if spec.Is(command.Write) || knowsScripts && q.ScriptAccess(spec, argv)&command.Write != 0 {
			return true
		}
	}
	return false
}

// suitsReplica reports whether a replica may serve the request instead of redirecting it to its primary.
func (q request) suitsReplica() bool {
	return (q.Session.Is(session.ReadOnly) || q.Any(command.PubSub)) && !q.writes()
}

// writesAnywhere reports whether a command may change keys that it does not name.
func (q request) writesAnywhere() bool {
	for spec := range q.commands {
		runsScript := spec.Is(command.MayReplicate) && spec.Categories&command.CatScripting != 0
		writesWithoutKeys := spec.Is(command.Write) && len(spec.Keys) == 0
		if runsScript || writesWithoutKeys {
			return true
		}
	}
	return false
}

// listsKeys reports whether a command enumerates keys without being routed by their slot.
func (q request) listsKeys() bool {
	return q.runsAny("scan", "keys", "cluster|countkeysinslot", "cluster|getkeysinslot")
}

// runsAny reports whether any command of the request has one of the given names.
func (q request) runsAny(names ...string) bool {
	for spec := range q.commands {
		if slices.Contains(names, spec.Name) {
			return true
		}
	}
	return false
}

// mayUse reports whether the request may read or change keys in the set slots. slot is the slot of the request's own
// keys, or admission.NoSlot.
func (q request) mayUse(slots *hashslot.SlotSet, slot int) bool {
	for spec := range q.commands {
		findsKeys := spec.Any(command.ReadOnly|command.Write) && len(spec.Keys) == 0
		if findsKeys || spec.RunsScript() && slot == admission.NoSlot {
			return true
		}
	}
	return slot != admission.NoSlot && slots.Has(slot)
}

// keyFacts is what routing needs to know about a request's keys while their slot is migrating or importing.
type keyFacts struct {
	present, missing bool // at least one key exists here; at least one does not
	several          bool // the request names more than one distinct key
	// changesDB is set for MOVE, and for COPY to another database. The destination key may be on either node.
	changesDB bool

	// stall is set if a slow command prevented a lookup. It fires when the lookup can be retried.
	stall event.Event
}

// findKeys looks for the keys of all commands, each in the database that it will run in.
func (q request) findKeys() (f keyFacts) {
	tx := q.Ctx.Tx
	defer tx.Select(tx.DB())
	db := q.Session.DB
	if q.queues() {
		db = q.Session.Multi.DB
	}
	// The keys of a queued command are not looked up until EXEC. Nor are keys looked up while another client's script
	// is busy, because it may have left the data half changed.
	mayLookUp := q.InScript || !q.queues() && !q.ServerBusy()

	var first []byte
	for spec, argv := range q.commands {
		if spec.Name == "select" {
			if n, ok := num.ParseInt(argv[1]); ok && n >= 0 && n < int64(tx.Keyspace().Databases()) {
				db = int(n)
			}
		}
		tx.Select(db)
		if spec.Name == "move" || spec.Name == "copy" && copiesElsewhere(argv, db) {
			f.changesDB = true
		}

		keys := q.keys(spec, argv)
		for _, k := range keys {
			if first == nil {
				first = k.B
			}
			f.several = f.several || !bytes.Equal(k.B, first)
		}
		if mayLookUp {
			f.lookUp(tx, keys)
		}
	}
	return f
}

func (f *keyFacts) lookUp(tx *keyspace.Txn, keys []keyspace.Key) {
	if !tx.Locks.HoldsAll(keys) {
		if stall := tx.Locks.LockUnlessStalled(keys); stall.Exists() {
			f.stall = stall
			return
		}
		defer tx.Unlock()
	}
	for _, k := range keys {
		if o, ok := tx.LookupRaw(k); ok && !tx.Expiry().Hides(o) {
			f.present = true
		} else {
			f.missing = true
		}
	}
}

// copiesElsewhere reports whether COPY names another database than db.
func copiesElsewhere(argv [][]byte, db int) bool {
	const firstOption = 3
	for i := firstOption; i+1 < len(argv); i++ {
		if !command.Is(argv[i], "db") {
			continue
		}
		if n, ok := num.ParseInt(argv[i+1]); !ok || n != int64(db) {
			return true
		}
	}
	return false
}

// readsReplica reports whether s is in READONLY mode and blocked in a read, so that it may keep waiting on a replica.
func readsReplica(s *session.Session) bool {
	return s.Is(session.ReadOnly) && !s.Last.Is(command.Write)
}
