package scripting

import (
	"sigrun/internal/base/invariant"
	"sigrun/internal/command"
)

const errNotClosed = command.ReplyError("ERR Internal error: the script needs a key that it has not locked")

// checkLocked returns an error unless the script has locked the shards for the command c. Only a bug in package closed
// can cause the error.
func checkLocked(c *command.Ctx) error {
	locks := &c.Tx.Locks
	if locks.All() || !c.Spec.NeedsAllWhenNested(c.Argv) && locks.HoldsAll(c.Keys) {
		return nil
	}
	invariant.Assert(!invariant.Enabled, "a closed script reaches beyond its keys")
	return errNotClosed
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
	h.Messages.SendEarly()
}

func (h *Host) countRun() {
	if h.Turn.Tx.Locks.All() {
		h.Runner.Stats.Scripts.Open++
	} else {
		h.Runner.Stats.Scripts.Closed++
	}
}
