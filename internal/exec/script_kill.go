package exec

import (
	"strings"

	"sigrun/internal/base/invariant"
	"sigrun/internal/command"
	"sigrun/internal/exec/session"
	"sigrun/internal/memory/budget"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace/locking"
)

// A script is atomic and there is no undo log, so a single server cannot kill a script that has written.
//
// A quorum group can. The script's effects enter the feed only when it ends, so no other member has them. The leader
// steps down while the script still holds its partitions. Like any deposed leader it then sends nothing more, and
// replaces its data by what is committed. A script or transaction that runs out of memory after a write goes the same
// way.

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

// starve is called when a command of the script has lacked memory. It reports whether that ends the script, as it does
// wherever nothing of the script then remains. No script for Valkey expects this error, so pcall must not hide it.
func (sc *Script) starve() bool {
	sc.starved = !sc.ReadOnly && (!sc.hasEffects() || sc.w.effects.inGroup())
	return sc.starved
}

// Starved reports whether the script has to end for lack of memory. It stays valid after End.
func (sc *Script) Starved() bool { return sc.starved }

// Exceed is called after End if the script of c has failed at a limit on the memory of scripts, such as
// lua-memory-limit. A quorum group treats that as a lack of memory. Elsewhere it is an ordinary error, as the server
// has memory for the rest of a transaction.
func (sc *Script) Exceed(c *command.Ctx, limit error) {
	if sc.w.effects.inGroup() {
		c.Outcome.Starved, sc.exceeded = true, limit
	}
}

// explainShortage says why the running request is given up for lack of memory: the reason for the log, and the cause
// for its client. unit is "script" or "transaction". Exceeding a limit is no OOM error, because clients retry those,
// and each attempt would cost an election.
func (w *worker) explainShortage(unit string) (reason string, cause error) {
	reason = "a " + unit + " that has written ran out of memory"
	if w.script.exceeded == nil {
		return reason, budget.ErrMemory
	}
	limit := strings.TrimPrefix(w.script.exceeded.Error(), "ERR ")
	return reason + ": " + limit, command.ReplyError(limit + ". No data was changed.")
}

// takeBackScript takes back a script of s that has run out of memory outside a transaction.
func (w *worker) takeBackScript(s *session.Session) {
	reason, reply := w.explainShortage("script")
	if reply != budget.ErrMemory {
		reply = command.ReplyError("ERR Script discarded because of: " + reply.Error())
	}
	w.takeBack(s, reply, reason)
}

func (sc *Script) hasEffects() bool { return sc.changes > 0 || sc.outer.Outcome.Published }

// Discard is called before End for a script that was killed. It takes back the script's effects, and so those of its
// transaction.
func (sc *Script) Discard(reply error) {
	if sc.outer.Nested() {
		reply = errDiscarded(reply.Error())
	}
	if sc.hasEffects() {
		sc.w.takeBack(sc.session, reply, "a script that has written was killed")
	}
}

// takeBack makes the leader of a quorum group step down, so that the effects of the running request of s are never
// committed. The client gets reply, and its connection closes. On any other server it does nothing.
func (w *worker) takeBack(s *session.Session, reply error, reason string) {
	if !w.effects.inGroup() || w.effects.onReplica() {
		return
	}
	w.turn.endSection()
	muted := s.Is(session.Muted)
	w.turn.detach(locking.Working)
	if !muted {
		// No reply can leave once the request has ended. A connection that just closed would leave the outcome unknown,
		// and client libraries would send the request again.
		var out resp.Writer
		out.Error(reply.Error())
		w.turn.loop.Post(func(w *worker) { w.output.push(s, out.Buf) }) // a detached connection gets no mail
	}
	w.engine.Durability.group.Load().StepDown(reason)
	w.turn.endSection()
	invariant.Assert(w.engine.State.ScriptsMustEnd(), "half of a script or transaction could be committed")
}
