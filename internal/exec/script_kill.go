package exec

import (
	"sigrun/internal/base/invariant"
	"sigrun/internal/command"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace/locking"
)

// A script is atomic and there is no undo log, so a single server cannot kill a script that has written.
//
// A quorum group can. The script's effects enter the feed only when it ends, so no other member has them. The leader
// steps down while the script still holds its partitions. Like any deposed leader it then sends nothing more, and
// replaces its data by what is committed.

// Kill makes the script end soon: it calls no further command. Outside a quorum group, it returns false instead if the
// script has written. Any goroutine may call Kill, Killed and Wrote.
func (sc *Script) Kill() bool {
	if sc.w.engine.Durability.Grouped() {
		sc.killState.Or(scriptKilled)
		return true
	}
	return sc.trySetKillState(scriptKilled)
}

// Killed reports whether Kill has succeeded.
func (sc *Script) Killed() bool { return sc.killState.Load()&scriptKilled != 0 }

// Wrote reports whether the script has called a write command.
func (sc *Script) Wrote() bool { return sc.killState.Load()&scriptWrote != 0 }

// trySetKillState sets one bit of killState unless the other is set, and reports whether it is now the only one.
func (sc *Script) trySetKillState(bit int32) bool {
	return sc.killState.Load() == bit || sc.killState.CompareAndSwap(0, bit)
}

// Discard is called before End for a script that was killed. If the script has effects, it makes the leader of the
// quorum group step down, which also discards the rest of a transaction. The client then gets reply, and its connection
// closes.
func (sc *Script) Discard(reply command.ReplyError) {
	w := sc.w
	hasEffects := sc.changes > 0 || sc.outer.Outcome.Published
	if !hasEffects || !w.effects.inGroup() || w.effects.onReplica() {
		return
	}
	w.turn.endSection()
	if sc.outer.Nested() {
		reply = "EXECABORT Transaction discarded because of: " + reply
	}
	muted := sc.session.Is(session.Muted)
	w.turn.detach(locking.Working)
	if !muted {
		sc.replyEarly(reply)
	}
	w.engine.Durability.group.Load().StepDown("a script that has written was killed")
	w.turn.endSection()
	invariant.Assert(w.engine.State.ScriptsMustEnd(), "a killed script could be committed")
}

// replyEarly sends the client of a detached script an error, because no reply can leave once the script has ended. A
// connection that just closed would leave the outcome unknown, and client libraries would send the script again.
func (sc *Script) replyEarly(reply command.ReplyError) {
	var out resp.Writer
	out.Error(string(reply))
	s := sc.session
	sc.w.turn.loop.Post(func(w *worker) { w.output.push(s, out.Buf) }) // a detached connection gets no mail
}
