package exec

import (
	"sigrun/internal/base/invariant"
	"sigrun/internal/command"
)

const errNotClosed = command.ReplyError("ERR Internal error: the script needs a key that it has not locked")

// checkLocked returns an error unless the script has locked the partitions for the command c. The error means a bug in
// package script/closed, which decides that a script needs only its declared keys.
func checkLocked(c *command.Ctx) error {
	locks := &c.Tx.Locks
	if locks.All() || !c.Spec.NeedsAllWhenNested(c.Argv) && locks.HoldsAll(c.Keys) {
		return nil
	}
	invariant.Assert(!invariant.Enabled, "a closed script reaches beyond its keys")
	return errNotClosed
}

// maxPostponed is the most bytes of messages that are buffered until a script ends. It equals the default output limit
// of a subscriber, which could not take more at once.
const maxPostponed = 32 << 20

func (sc *Script) countRun() {
	if sc.w.tx.Locks.All() {
		sc.w.stats.Scripts.Open++
	} else {
		sc.w.stats.Scripts.Closed++
	}
}
