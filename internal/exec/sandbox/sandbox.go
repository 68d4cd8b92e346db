// Package sandbox gives a script that is being debugged its own view of the data.
//
// Valkey forks for this. A sandbox is instead a second keyspace, which gets a copy of each key
// when the script first uses it. The usual handlers run on the copies. So there is nothing to
// undo: no client, replica or file ever sees the script's changes.
package sandbox

import (
	"errors"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/memory/budget"
	"sigrun/internal/storage/keyspace"
)

const (
	errEscapes = command.ReplyError("ERR The debugger cannot undo this command. Use SCRIPT DEBUG SYNC to run it.")
	errTooMuch = command.ReplyError(
		"ERR The debugger would have to copy too much data for this command. Use SCRIPT DEBUG SYNC to run it.")
)

// Sandbox runs the commands of a debugged script on private copies of the keys. It is not safe for concurrent use.
type Sandbox struct {
	workerLock *keyspace.WorkerLock
	tx         *keyspace.Txn
	limit      int64 // memory limit in bytes; 0 for none
	names      int64 // bytes used by the key names in all view.copied maps
	views      map[int]*view
	flushed    bool // the script has run FLUSHALL, which hides all real keys
}

// view says how a database of the sandbox relates to the real data.
type view struct {
	origin   int             // the real database; SWAPDB changes it
	copied   map[string]bool // keys already copied from origin, or found absent there
	complete bool            // nothing is left to copy: origin was fully copied or flushed
	changed  bool            // the script may have written to this database
}

// New returns a sandbox for the data of live. Its clock stands still. The caller must close it.
func New(live *keyspace.Txn, cfg *config.Store) (*Sandbox, error) {
	// With the same partitions and seed, a cursor of SCAN means the same in both keyspaces.
	ks, err := keyspace.New(keyspace.Options{
		Databases: live.Keyspace().Databases(), Partitions: live.Keyspace().Partitions(),
		HashSeed: cfg.String(config.HashSeed),
		Slotted:  cfg.Bool(config.ClusterEnabled),
	})
	if err != nil {
		return nil, err
	}
	b := &Sandbox{workerLock: ks.NewWorkerLock(), limit: cfg.Int(config.LuaMemoryLimit), views: map[int]*view{}}
	b.tx = ks.NewTxn(b.workerLock, nil)
	b.tx.SetNow(live.Now())
	return b, nil
}

// Close frees the copies.
func (b *Sandbox) Close() error { return b.tx.Keyspace().Close() }

func (b *Sandbox) view(db int) *view {
	if b.views[db] == nil {
		b.views[db] = &view{origin: db, copied: map[string]bool{}, complete: b.flushed, changed: b.flushed}
	}
	return b.views[db]
}

// Run runs the command in c, which has locked all partitions of the real data, and writes its reply.
func (b *Sandbox) Run(c *command.Ctx) {
	live, settings := c.Tx, c.Settings
	c.Settings = new(*settings)
	c.Settings.Events, c.Outcome.Effects.Wanted = nil, false
	b.workerLock.Lock()
	b.tx.LockAll()
	b.tx.Select(live.DB())
	err := b.dispatch(c)
	b.tx.Unlock()
	b.workerLock.Unlock()
	c.Tx, c.Settings = live, settings
	if c.W.Overflowed {
		c.W.Buf, c.W.Overflowed, err = c.W.Buf[:0], false, budget.ErrMemory
	}
	if err != nil && !errors.Is(err, command.ErrNoReply) {
		c.W.Error(err.Error())
	}
}

func (b *Sandbox) dispatch(c *command.Ctx) error {
	switch c.Spec.Name {
	case "flushdb", "flushall":
		return b.flush(c)
	case "swapdb":
		return b.swap(c)
	case "publish", "spublish":
		c.W.Int(0)
		return nil
	}
	switch {
	case c.Spec.Is(command.SideEffects):
		return errEscapes
	case len(c.Keys) > 0, listsKeys(c.Spec) && b.view(c.Tx.DB()).changed:
		if err := b.prepare(c); err != nil {
			return err
		}
		b.tx.Begin(keyspace.Client)
		c.Tx = b.tx
	case c.Spec.Any(command.Write | command.MayReplicate | command.Admin):
		return errEscapes
	}
	defer command.EndReservation(c)
	return c.Spec.Run(c)
}

// listsKeys reports whether a command reads a whole database, as KEYS does.
func listsKeys(s *command.Spec) bool {
	findsKeys := s.Categories&command.CatKeyspace != 0 || s.Is(command.UndeclaredKeys)
	return findsKeys && len(s.Keys) == 0 && s.Is(command.ReadOnly)
}

// flush stands in for the real handlers, which also save to disk and notify clients.
func (b *Sandbox) flush(c *command.Ctx) error {
	if a := c.Args(1); a.Left() > 1 || a.More() && !a.Flag("sync") && !a.Flag("async") {
		return command.ErrSyntax
	}
	all, current := c.Spec.Name == "flushall", b.view(c.Tx.DB())
	b.flushed = b.flushed || all
	for db, v := range b.views {
		if all || v == current {
			v.complete, v.changed = true, true
			b.tx.Global().Flush(db, false)
		}
	}
	c.W.OK()
	return nil
}

func (b *Sandbox) swap(c *command.Ctx) error {
	if c.Settings.Cluster != nil {
		return command.ReplyError("ERR SWAPDB is not allowed in cluster mode")
	}
	x, okX := b.database(c.Arg(1))
	y, okY := b.database(c.Arg(2))
	if !okX || !okY {
		return command.ErrDBIndex
	}
	b.view(x).changed, b.view(y).changed = true, true
	b.views[x], b.views[y] = b.views[y], b.views[x]
	b.tx.Global().Swap(x, y)
	c.W.OK()
	return nil
}
