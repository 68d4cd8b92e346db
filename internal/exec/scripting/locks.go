package scripting

import (
	"sigrun/internal/base/invariant"
	"sigrun/internal/command"
)

// Scope is what a script locks before it starts.
type Scope uint8

// The scopes.
const (
	// Global is all shards. It is for the debugger, and for scripts in transactions and replays.
	Global Scope = iota
	// Open is the shards of the declared keys, and the token with which the script can add any other. There is one
	// token, so open scripts take turns.
	Open
	// Closed is the shards of the declared keys, for a script that provably uses no others.
	Closed
)

const errNotClosed = command.ReplyError("ERR Internal error: the script needs a key that it has not locked")

// lockFor makes sure that the script has the shards for the command c. It keeps them until its end.
func (sc *Script) lockFor(c *command.Ctx) error {
	tx := c.Tx
	switch {
	case tx.Locks.All():
	case !tx.Locks.HasToken():
		if c.Spec.NeedsAllWhenNested(c.Argv) || !tx.Locks.HoldsAll(c.Keys) {
			invariant.Assert(!invariant.Enabled, "a closed script reaches beyond its keys")
			return errNotClosed
		}
	case c.Spec.NeedsAllWhenNested(c.Argv), readsSubscriptions(c.Spec):
		sc.host.Turn.ExtendToAll()
	default:
		sc.host.Turn.ExtendFor(c.Spec.Flags, c.Keys)
		// A time series leads to other keys. And a query by labels sees all of a transaction or nothing only if that
		// adds no shards after its first change to a series.
		if c.Spec.Restores() || tx.AnyHasTags(c.Keys) {
			sc.host.Turn.ExtendToAll()
		}
	}
	return nil
}

// readsSubscriptions reports whether spec is PUBSUB, whose answers no shard protects.
func readsSubscriptions(spec *command.Spec) bool {
	return spec.Is(command.PubSub) && spec.Parent() != nil
}

// maxPostponed is how many bytes of messages wait for the end of a script.
const maxPostponed = 1 << 20

// limitMessages sends the script's messages early if there are many. Their receivers must then be unable to read any
// key that the script has yet to write. In a quorum group they have to wait for the feed, however many they are.
func (sc *Script) limitMessages() {
	h := sc.host
	if h.Messages.Publisher.Postponed() < maxPostponed || h.Runner.Effects.InGroup() {
		return
	}
	if h.Turn.Tx.Locks.HasToken() {
		h.Turn.ExtendToAll()
	}
	h.Messages.SendEarly()
}

func (h *Host) countRun() {
	switch locks, runs := &h.Turn.Tx.Locks, &h.Runner.Stats.Scripts; {
	case locks.All():
		runs.Global++
	case locks.HasToken():
		runs.Open++
	default:
		runs.Closed++
	}
}
