package servercmd

import (
	"fmt"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/telemetry/history"
)

// This file implements the commands on whole databases: DBSIZE, FLUSHDB, FLUSHALL
// and SWAPDB.

// DatabaseHandlers returns the handlers of DBSIZE, FLUSHDB, FLUSHALL and SWAPDB. emptying is called before each
// FLUSHALL, with waits set if the client can block. If it returns a function, the client gets its reply after that
// function returns.
func DatabaseHandlers(emptying func(waits bool) func()) map[string]command.Handler {
	return map[string]command.Handler{
		"dbsize":   size,
		"flushdb":  func(c *command.Ctx) error { return flush(c, c.Tx.DB(), nil) },
		"flushall": func(c *command.Ctx) error { return flush(c, allDBs, emptying) },
		"swapdb":   swap,
	}
}

// DBSIZE

func size(c *command.Ctx) error {
	n, err := exec.CountKeys(c)
	if err == nil {
		c.W.Int(int64(n))
	}
	return err
}

// allDBs stands for every database.
const allDBs = -1

// FLUSHDB [ASYNC | SYNC], FLUSHALL [ASYNC | SYNC]

// flush empties one database or all. It is propagated even if they are empty, because a replica may
// still hold keys that have expired here.
func flush(c *command.Ctx, db int, emptying func(waits bool) func()) error {
	async, err := parseFlush(c)
	if err != nil {
		return err
	}
	if err := exec.BeforeFlush(c); err != nil {
		return err
	}
	var last func()
	if emptying != nil {
		last = emptying(c.MayBlock())
	}
	host := exec.EngineOf(c).Host
	removed := 0
	exec.Preemptible(c, func() { removed = c.Tx.Global().Flush(db, async) })
	exec.NoteEvent(c, history.Flush, fmt.Sprintf("%s of %d keys", c.Spec.Name, removed))
	switch {
	case removed == 0:
		c.Tx.AddChanges(1)
	case async:
		host.Cycle.LazyFreed.Add(int64(removed))
	}
	if last == nil {
		c.W.OK()
		return nil
	}
	wait, done := command.WaitForTask()
	go func() {
		last()
		done(command.StatusOrError("OK", nil))
	}()
	return wait
}

func parseFlush(c *command.Ctx) (async bool, err error) {
	switch a := c.Args(1); {
	case a.Left() == 0:
		return c.Config.Bool(config.LazyFreeLazyUserFlush), nil
	case a.Left() == 1 && a.Flag("async"):
		return true, nil
	case a.Left() == 1 && a.Flag("sync"):
		return false, nil
	}
	return false, command.ErrSyntax
}

// SWAPDB index1 index2

func swap(c *command.Ctx) error {
	// Accept a replayed SWAPDB: during a rolling restart that turns cluster-enabled on, the leader of a quorum group
	// may still run without it.
	if c.Config.Bool(config.ClusterEnabled) && c.Origin != command.FromReplay {
		return command.ReplyError("ERR SWAPDB is not allowed in cluster mode")
	}
	dbs := c.Tx.Keyspace().Databases()
	a, ok := parseIndex(c.Arg(1))
	if !ok {
		return command.ReplyError("ERR invalid first DB index")
	}
	b, ok := parseIndex(c.Arg(2))
	if !ok {
		return command.ReplyError("ERR invalid second DB index")
	}
	if a < 0 || b < 0 || a >= dbs || b >= dbs {
		return command.ErrDBIndex
	}
	if err := c.CheckSwap(a, b); err != nil {
		return err
	}
	c.Tx.Global().Swap(a, b)
	c.W.OK()
	return nil
}

// parseIndex reads an integer of 32 bits.
func parseIndex(b []byte) (int, bool) {
	n, ok := num.ParseInt(b)
	return int(n), ok && n == int64(int32(n))
}
