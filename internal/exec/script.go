package exec

import (
	"sync/atomic"

	"sigrun/internal/acl"
	"sigrun/internal/base/invariant"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec/admission"
	"sigrun/internal/exec/sandbox"
	"sigrun/internal/exec/session"
	"sigrun/internal/memory"
	"sigrun/internal/memory/budget"
)

// This file runs the commands that a script calls. It knows nothing of Lua: package script passes in command lines and
// gets RESP back.
//
// A script's commands are nested in an outer command such as EVAL. The outer command locks their partitions before the
// script starts, and propagates their effects as its own.

// Script is one run of a script, from BeginScript to End. Each worker has one, and reuses it.
type Script struct {
	ReadOnly   bool // the script may not write
	OOMAllowed bool // the script may use memory beyond maxmemory
	// Sandbox, if not nil, runs the script's commands on a copy of the data.
	Sandbox *sandbox.Sandbox

	w         *worker
	frame     *frame // runs the script's commands, with its own reply buffer
	session   *session.Session
	outer     *command.Ctx
	outerDB   int
	changes   int
	noEffects bool
	busy      bool
	starved   bool  // see Starved
	tooLong   bool  // mayGrow has refused the running command's reply at lua-memory-limit
	exceeded  error // see Exceed
	killState atomic.Int32
}

// The bits of Script.killState. A script's first write races with SCRIPT KILL on another loop. Only one of them may
// succeed, except that a quorum group can also kill a script that has written.
const (
	scriptWrote = 1 << iota
	scriptKilled
)

// The errors of commands that a script may not call.
const (
	errUnknownInScript = command.ReplyError("ERR Unknown command called from script")
	errArityInScript   = command.ReplyError("ERR Wrong number of args calling command from script")
	errNoScript        = command.ReplyError("ERR This Valkey command is not allowed from script")
	errScriptKilled    = command.ReplyError("ERR Script killed by user.")
	errReadOnlyScript  = command.ReplyError("ERR Write commands are not allowed from read-only scripts.")
)

// ErrReplyTooLong is the error of Script.Call for a reply that the script could not hold. The script may catch it.
const ErrReplyTooLong = command.ReplyError(
	"ERR not enough memory (the reply of a command is longer than lua-memory-limit)")

// LoopOf returns the index of the event loop that runs a command, or session.NoWorker.
func LoopOf(c *command.Ctx) int { return workerOf(c).turn.loopIndex }

// AdmissionOf returns the checker that has admitted a command.
func AdmissionOf(c *command.Ctx) *admission.Checker { return &workerOf(c).admission }

// AnnounceScript shows c, a command that is about to run a script, to MONITOR. It thus appears
// before the commands of its script.
func AnnounceScript(c *command.Ctx, s *session.Session) {
	if monitor := &workerOf(c).messages.monitor; monitor.active() {
		monitor.show(c, s)
	}
}

// BeginScript starts a script for the command c of s. The result is valid until the worker begins another script.
func BeginScript(c *command.Ctx, s *session.Session) *Script {
	w := workerOf(c)
	if !c.Nested() {
		w.batch.Reset()
	}
	w.script = Script{w: w, frame: w.script.frame, session: s, outer: c, outerDB: s.DB}
	w.script.SetProto3(false)
	w.effects.beginScript(c)
	return &w.script
}

// running reports whether the script has begun and not yet ended.
func (sc *Script) running() bool { return sc.outer != nil }

// SetProto3 chooses RESP3 or RESP2 for the replies of Call.
func (sc *Script) SetProto3(on bool) { sc.frame.ctx.W.Proto3 = on }

// Proto3 reports the last choice of SetProto3, also after End.
func (sc *Script) Proto3() bool { return sc.frame.ctx.W.Proto3 }

// Call runs a command line and returns its reply, which is valid until the next Call. It
// does not keep argv. err is set if the command was refused; an error of the command
// itself is in the reply.
func (sc *Script) Call(argv [][]byte) (answer []byte, err error) {
	defer sc.resume(sc.w.turn.endSection())
	if sc.busy {
		sc.w.turn.unfreezeMicros() // a slow script may be waiting for the clock
	}
	if sc.Killed() || sc.starved || sc.w.engine.State.ScriptsMustEnd() {
		return nil, errScriptKilled
	}
	spec, err := sc.admit(argv)
	if err != nil {
		text := err.Error()
		if _, denied := err.(admission.ScriptDenial); denied {
			text = "NOPERM " + text
			sc.w.stats.AuditRefusal(&sc.frame.ctx, sc.session, text)
		}
		sc.w.stats.Rejected(spec, text)
		return nil, err
	}
	if spec.Is(command.Write) && !sc.trySetKillState(scriptWrote) {
		return nil, errScriptKilled
	}
	out := sc.frame.ctx.W
	out.Buf, sc.tooLong = out.Buf[:0], false
	sc.run(spec, argv)
	switch starved := sc.frame.ctx.Outcome.Starved; {
	case starved && sc.tooLong:
		return nil, ErrReplyTooLong
	case starved && sc.starve():
		return nil, budget.ErrMemory
	}
	if sc.w.messages.postponedBytes() >= maxPostponed {
		sc.w.messages.sendEarly() // an endless script must not fill the memory with messages
	}
	return out.Buf, nil
}

// admit loads the command into the frame and decides whether the script may call it. It may return the command
// together with an error.
func (sc *Script) admit(argv [][]byte) (*command.Spec, error) {
	named := sc.w.engine.Table.Lookup(argv[0])
	if named == nil {
		return nil, errUnknownInScript
	}
	spec, err := command.Resolve(named, argv)
	sc.w.tx.Select(sc.session.DB)
	switch {
	case spec == nil: // an unknown subcommand
		return nil, err
	case err != nil:
		return spec, errArityInScript
	case spec.Is(command.NoScript) && !sc.allowedByDebug(spec, argv):
		return spec, errNoScript
	case sc.w.admission.OutOfMemory() && !sc.Wrote() && !sc.OOMAllowed && sc.w.admission.NeedsRoom(spec):
		err = command.OOM(sc.w.tx)
	case spec.Any(command.Write|command.MayReplicate) && sc.ReadOnly:
		err = errReadOnlyScript
	}
	// In a cluster, admission may look at the keys.
	sc.frame.begin(sc.session, spec, argv)
	sc.frame.findKeys()
	if err := checkLocked(&sc.frame.ctx); err != nil {
		return spec, err
	}
	if err == nil && spec.Is(command.Write) {
		err = sc.checkRoom(spec, argv)
	}
	return spec, sc.w.admission.AdmitInScript(sc.session, spec, argv, sc.Wrote(), err)
}

// checkRoom refuses a write that would break the container's limit. As in Valkey, maxmemory does not stop a script that
// has written. But an error in the middle of a script is better than the end of the server.
func (sc *Script) checkRoom(spec *command.Spec, argv [][]byte) error {
	// Many scripts can fill the container, although each writes too little to ask for room. Even a first write that
	// only deletes is refused, since the script may be moving the data.
	if !sc.Wrote() && sc.w.admission.OutOfMemory() && !sc.outer.Replayed() && sc.w.NoRoom() {
		return command.ErrOOM
	}
	size := argumentBytes(argv)
	needed := sc.w.effects.copyOf(size) + sc.w.copiesInScript(&sc.frame.ctx)
	if spec.Any(command.DenyOOM | command.MayAddData) {
		needed += size
	}
	if err := sc.checkShare(spec, size); err != nil {
		return err
	}
	err := command.CheckRoom(&sc.frame.ctx, needed)
	if err != nil {
		sc.starve()
	}
	return err
}

// checkShare keeps a script from filling the memory of other databases. Its first write is refused a margin earlier
// than the others, so that a script of an ordinary size is never left half done.
func (sc *Script) checkShare(spec *command.Spec, size int) error {
	c, stores := &sc.frame.ctx, spec.Is(command.DenyOOM)
	switch {
	case !sc.w.engine.Keyspace.Split():
		return nil
	case sc.Wrote() && stores:
		return command.CheckShare(c, size, (*memory.Usage).Tolerates)
	case sc.Wrote():
		return nil
	case stores && !sc.OOMAllowed && !sc.w.admission.Checked(): // it has selected another database
		return command.CheckShare(c, size, (*memory.Usage).Accepts)
	}
	return command.CheckShare(c, size, (*memory.Usage).Takes)
}

// argumentBytes returns about how much memory a copy of argv takes.
func argumentBytes(argv [][]byte) (size int) {
	for _, arg := range argv {
		size += len(arg) + session.ArgOverhead
	}
	return size
}

// allowedByDebug reports whether DEBUG SET-DISABLE-DENY-SCRIPTS opens this command to
// scripts. Valkey opens all commands. Sigrun opens those that test suites use, because
// they need nothing that the script holds.
func (sc *Script) allowedByDebug(spec *command.Spec, argv [][]byte) bool {
	if !sc.w.engine.Host.Knobs.TrialScripts.Load() {
		return false
	}
	return spec.Name == "debug" && (command.Is(argv[1], "protocol") || command.Is(argv[1], "sleep")) ||
		spec.Name == "client|list"
}

func (sc *Script) run(spec *command.Spec, argv [][]byte) {
	s := sc.session
	c, recorder := &sc.frame.ctx, &sc.w.stats
	if sc.Sandbox != nil {
		sc.Sandbox.Run(c)
		return
	}
	if recorder.MayBeSlow(spec, len(argv)) {
		began := sc.w.turn.clock.Mono()
		sc.w.runCommand(sc.frame)
		recorder.Took(c, s, sc.w.turn.clock.Mono().Sub(began))
	} else {
		sc.w.runCommand(sc.frame)
	}
	sc.changes += c.Outcome.Changes
	if c.Outcome.Changes > 0 {
		sc.w.effects.noteLocal(c, s)
	}
	if (c.Outcome.Changes > 0 || c.Outcome.Published) && !sc.noEffects {
		sc.outer.Outcome.Published = sc.outer.Outcome.Published || c.Outcome.Published
		sc.w.effects.addToScript(c)
	}
	sc.w.messages.monitor.ran(c, s)
	if recorder.Auditing() {
		recorder.Audit(c, s, c.W.Buf)
	}
	recorder.Replied(c, s, len(c.W.Buf))
	recorder.Trace(c, s, len(c.W.Buf))
}

// Propagate implements redis.set_repl: it sets where the script's further changes go. The AOF and the replicas read the
// same feed, so both get a change if either is in use and selected.
func (sc *Script) Propagate(toAOF, toReplicas bool) {
	switch {
	case sc.w.effects.inGroup(): // always propagate: a leader-only change would be rolled back
	case sc.w.engine.Feed.HasBacklog():
		sc.noEffects = !toReplicas && (!toAOF || !sc.w.engine.Config.Bool(config.AppendOnly))
	default:
		sc.noEffects = !toAOF
	}
}

// mayGrow implements resp.Writer.MayGrow. A reply beyond lua-memory-limit is refused, because the script could not hold
// it anyway.
func (sc *Script) mayGrow(size int) bool {
	luaLimit := sc.w.engine.Config.Int(config.LuaMemoryLimit)
	sc.tooLong = luaLimit > 0 && int64(size) > luaLimit && !command.OwesReply(&sc.frame.ctx, size)
	return !sc.tooLong && sc.frame.mayGrowOnHeap(size)
}

// Allowed reports whether the user may run a command line. known is false if there is no
// such command, or if it has too few arguments to tell.
func (sc *Script) Allowed(argv [][]byte) (allowed, known bool) {
	s := sc.session
	spec, _ := command.Resolve(sc.w.engine.Table.Lookup(argv[0]), argv)
	if spec == nil || s.Is(session.Restricted) && !spec.ArityOK(len(argv)) {
		return false, false
	}
	return sc.w.acl.check(s.User(), spec, argv, s.DB).Reason == acl.Granted, true
}

// maxKeptReply is the largest reply buffer that is kept between scripts, in bytes.
const maxKeptReply = 1 << 20

// End ends the script. Its changes become those of the command that ran it.
func (sc *Script) End() {
	tx := sc.w.tx
	sc.w.turn.endSection()
	if tx.Locks.All() {
		sc.w.stats.Scripts.Open++
	} else {
		sc.w.stats.Scripts.Closed++
	}
	sc.session.DB = sc.outerDB
	tx.Select(sc.outerDB)
	sc.w.effects.endScript(sc.outerDB)
	sc.outer.NoEffect()
	if sc.w.engine.State.ScriptsMustEnd() {
		if sc.changes > 0 {
			sc.w.engine.Local.markChanged()
		}
		sc.outer.Outcome.Published = false // half a script must not reach the AOF
	} else {
		tx.AddChanges(sc.changes)
	}
	if out := sc.frame.ctx.W; cap(out.Buf) > maxKeptReply {
		out.Buf, out.Limit = nil, 0
	}
	sc.frame.trim()
	sc.outer, sc.session = nil, nil
}

const errNotClosed = command.ReplyError("ERR Internal error: the script needs a key that it has not locked")

// checkLocked returns an error unless the script has locked the partitions for the command c. The error means a bug in
// package script/closed, which decides which keys a script needs.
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
