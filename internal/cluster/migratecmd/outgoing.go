package migratecmd

import (
	"bytes"
	"slices"
	"sync"

	"sigrun/internal/command"
)

const errOwnValue = command.ReplyError("ERR This server is already migrating that value, so it cannot " +
	"also be the target")

// Outgoing is the values that a server is sending with MIGRATE. If the target is that server itself, a value would
// replace its own key, which MIGRATE would then delete. Addresses cannot tell that, because a proxy or another member
// of a quorum group may lead back here. So RESTORE looks at the value.
//
// The zero Outgoing is ready to use. It is safe for concurrent use.
type Outgoing struct {
	mu      sync.Mutex
	batches []*batch
}

// batch is what one MIGRATE is sending.
type batch struct {
	db       int               // source database
	payloads map[string][]byte // key name to DUMP payload
}

// Guard wraps the RESTORE and RESTORE-ASKING handlers so that they reject a value that this server is itself migrating
// from the same key.
func (o *Outgoing) Guard(handlers map[string]command.Handler) {
	for _, name := range []string{"restore", "restore-asking"} {
		restore := handlers[name]
		handlers[name] = func(c *command.Ctx) error {
			key, payload := c.Arg(1), c.Arg(3)
			if !c.Replayed() && o.has(c.Tx.DB(), key, payload) {
				return errOwnValue
			}
			return restore(c)
		}
	}
}

func (o *Outgoing) has(db int, key, payload []byte) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.ContainsFunc(o.batches, func(b *batch) bool {
		sent, found := b.payloads[string(key)]
		return found && b.db == db && bytes.Equal(sent, payload)
	})
}

// add registers items from database db as being sent, until remove is called.
func (o *Outgoing) add(db int, items []item) (remove func()) {
	added := &batch{db: db, payloads: make(map[string][]byte, len(items))}
	for _, it := range items {
		added.payloads[string(it.key)] = it.payload
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.batches = append(o.batches, added)
	return func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.batches = slices.DeleteFunc(o.batches, func(b *batch) bool { return b == added })
	}
}
