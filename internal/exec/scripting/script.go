// Package scripting runs the commands that a script calls. It knows nothing of Lua: package script
// hands it command lines and gets RESP back.
//
// The commands are parts of the command that runs the script, such as EVAL. Their effects become its
// effects, and it has locked their partitions before the script starts.
package scripting

import (
	"sync/atomic"

	"sigrun/internal/acl"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec/admission"
	"sigrun/internal/exec/call"
	"sigrun/internal/exec/messages"
	"sigrun/internal/exec/sandbox"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/exec/turn"
	"sigrun/internal/telemetry/stats"
)

// Host is what the scripts of one worker run on.
type Host struct {
	Turn      *turn.Turn
	Runner    *call.Runner
	Frame     *call.Frame // for the script's commands; it has its own reply buffer
	Admission *admission.Checker
	Messages  *messages.Parts
	Table     *command.Table
	Config    *config.Store
	State     *state.State
	Knobs     *stats.Knobs

	script Script // reused
}

// Script is one run of a script, from Host.Begin to End.
type Script struct {
	ReadOnly   bool // it may not write
	OOMAllowed bool // it may use memory beyond maxmemory
	// Sandbox runs its commands instead of the server, unless it is nil.
	Sandbox *sandbox.Sandbox

	host         *Host
	session      *session.Session
	outer        *command.Ctx
	outerDB      int
	changes      int
	noEffects    bool
	replyTooLong bool
	busy         bool
	fate         atomic.Int32
}

// The fates of a script. Its first write races with SCRIPT KILL on another loop, and only one of them may succeed.
const (
	undecided = iota
	wrote
	killed
)

// The errors of commands that a script may not call.
const (
	errUnknown  = command.ReplyError("ERR Unknown command called from script")
	errArity    = command.ReplyError("ERR Wrong number of args calling command from script")
	errNoScript = command.ReplyError("ERR This Valkey command is not allowed from script")
	errKilled   = command.ReplyError("ERR Script killed by user.")
	errReadOnly = command.ReplyError("ERR Write commands are not allowed from read-only scripts.")

	replyTooLong = "-ERR A command called by the script returned a reply longer than lua-memory-limit\r\n"
)

// Announce shows c, a command that is about to run a script, to MONITOR. It thus appears
// before the commands of its script.
func (h *Host) Announce(c *command.Ctx, s *session.Session) {
	if h.Messages.Monitor.Active() {
		h.Messages.Monitor.Show(c, s)
	}
}

// Begin starts a script for the command c of s. The result is valid until the next Begin.
func (h *Host) Begin(c *command.Ctx, s *session.Session) *Script {
	if !c.Nested() {
		h.Frame.Ctx.Batch.Begin()
	}
	h.script = Script{host: h, session: s, outer: c, outerDB: s.DB}
	out := h.Frame.Ctx.W
	out.Proto3 = false
	if out.Large == nil {
		out.Large = h.script.limitReply
	}
	h.Runner.Effects.BeginScript(c)
	return &h.script
}

// Running reports whether the worker is between Begin and End.
func (h *Host) Running() bool { return h.script.outer != nil }

// SetProto3 chooses RESP3 or RESP2 for the replies of Call.
func (sc *Script) SetProto3(on bool) { sc.host.Frame.Ctx.W.Proto3 = on }

// Proto3 reports the last choice of SetProto3, also after End.
func (sc *Script) Proto3() bool { return sc.host.Frame.Ctx.W.Proto3 }

// Call runs a command line and returns its reply, which is valid until the next Call. It
// does not keep argv. err is set if the command was refused; an error of the command
// itself is in the reply.
func (sc *Script) Call(argv [][]byte) (answer []byte, err error) {
	h := sc.host
	defer sc.resume(h.Turn.EndSection())
	if sc.busy {
		h.Turn.UnfreezeMicros() // a slow script may be waiting for the clock
	}
	if sc.Killed() || h.State.ScriptsMustEnd() {
		return nil, errKilled
	}
	spec, err := sc.admit(argv)
	if err != nil {
		text := err.Error()
		if _, denied := err.(admission.ScriptDenial); denied {
			text = "NOPERM " + text
			h.Runner.Stats.AuditRefusal(&h.Frame.Ctx, sc.session, text)
		}
		h.Runner.Stats.Rejected(spec, text)
		return nil, err
	}
	if spec.Is(command.Write) && !sc.decide(wrote) {
		return nil, errKilled
	}
	out := h.Frame.Ctx.W
	out.Buf = out.Buf[:0]
	sc.run(spec, argv)
	sc.limitMessages()
	if sc.replyTooLong {
		sc.replyTooLong, out.Buf = false, append(out.Buf[:0], replyTooLong...)
	}
	return out.Buf, nil
}

// admit loads the command into the frame and decides whether the script may call it. It may return the command
// together with an error.
func (sc *Script) admit(argv [][]byte) (*command.Spec, error) {
	h := sc.host
	named := h.Table.Lookup(argv[0])
	if named == nil {
		return nil, errUnknown
	}
	spec, err := command.Resolve(named, argv)
	switch {
	case spec == nil: // an unknown subcommand
		return nil, err
	case err != nil:
		return spec, errArity
	case spec.Is(command.NoScript) && !h.allowedByDebug(spec, argv):
		return spec, errNoScript
	case spec.Is(command.DenyOOM) && h.Admission.OutOfMemory() && !sc.Wrote() && !sc.OOMAllowed:
		err = command.ErrOOM
	case spec.Any(command.Write|command.MayReplicate) && sc.ReadOnly:
		err = errReadOnly
	}
	// In a cluster, admission may look at the keys.
	h.Frame.Begin(sc.session, spec, argv)
	h.Frame.FindKeys()
	h.Turn.Tx.Select(sc.session.DB)
	if err := checkLocked(&h.Frame.Ctx); err != nil {
		return spec, err
	}
	return spec, h.Admission.AdmitInScript(sc.session, spec, argv, sc.Wrote(), err)
}

// allowedByDebug reports whether DEBUG SET-DISABLE-DENY-SCRIPTS opens this command to
// scripts. Valkey opens all commands. Sigrun opens those that test suites use, because
// they need nothing that the script holds.
func (h *Host) allowedByDebug(spec *command.Spec, argv [][]byte) bool {
	if !h.Knobs.TrialScripts.Load() {
		return false
	}
	return spec.Name == "debug" && (command.Is(argv[1], "protocol") || command.Is(argv[1], "sleep")) ||
		spec.Name == "client|list"
}

func (sc *Script) run(spec *command.Spec, argv [][]byte) {
	h, s := sc.host, sc.session
	c, recorder := &h.Frame.Ctx, h.Runner.Stats
	if sc.Sandbox != nil {
		sc.Sandbox.Run(c)
		return
	}
	if recorder.MayBeSlow(spec, len(argv)) {
		began := h.Turn.Clock.Mono()
		h.Runner.Run(h.Frame)
		recorder.Took(c, s, h.Turn.Clock.Mono()-began)
	} else {
		h.Runner.Run(h.Frame)
	}
	sc.changes += c.Tx.Dirty
	if c.Tx.Dirty > 0 {
		h.Runner.Effects.NoteLocal(c, s)
	}
	if (c.Tx.Dirty > 0 || c.Outcome.Published) && !sc.noEffects {
		sc.outer.Outcome.Published = sc.outer.Outcome.Published || c.Outcome.Published
		h.Runner.Effects.AddToScript(c)
	}
	h.Messages.Monitor.Ran(c, s)
	if recorder.Auditing() {
		recorder.Audit(c, s, c.W.Buf)
	}
	recorder.Replied(c, s, len(c.W.Buf))
	recorder.Trace(c, s, len(c.W.Buf))
}

// Propagate says who needs the script's changes from now on. The AOF and the replicas read
// the same feed, so both get a change if one of them is in use and needs it.
func (sc *Script) Propagate(toAOF, toReplicas bool) {
	h := sc.host
	switch effects := h.Runner.Effects; {
	case effects.InGroup(): // a change that only the leader has would be taken back
	case effects.Feed.HasBacklog():
		sc.noEffects = !toReplicas && (!toAOF || !h.Config.Bool(config.AppendOnly))
	default:
		sc.noEffects = !toAOF
	}
}

// limitReply implements resp.Writer.Large. It drops what a script could not hold anyway.
func (sc *Script) limitReply(b []byte, end string) int {
	limit := sc.host.Config.Int(config.LuaMemoryLimit)
	if limit > 0 && int64(len(sc.host.Frame.Ctx.W.Buf)+len(b)) > limit {
		sc.replyTooLong = true
	}
	if sc.replyTooLong {
		return len(b) + len(end)
	}
	return 0
}

// Allowed reports whether the user may run a command line. known is false if there is no
// such command, or if it has too few arguments to tell.
func (sc *Script) Allowed(argv [][]byte) (allowed, known bool) {
	s := sc.session
	spec, _ := command.Resolve(sc.host.Table.Lookup(argv[0]), argv)
	if spec == nil || s.Is(session.Restricted) && !spec.ArityOK(len(argv)) {
		return false, false
	}
	return sc.host.Admission.Access.Check(s.User(), spec, argv, s.DB).Reason == acl.Granted, true
}

// maxKeptReply is the largest reply buffer that is kept between scripts, in bytes.
const maxKeptReply = 1 << 20

// End ends the script. Its changes become those of the command that ran it.
func (sc *Script) End() {
	h, tx := sc.host, sc.host.Turn.Tx
	h.Turn.EndSection()
	h.countRun()
	sc.session.DB = sc.outerDB
	tx.Select(sc.outerDB)
	h.Runner.Effects.EndScript(sc.outerDB)
	sc.outer.NoEffect()
	tx.Dirty = sc.changes
	if h.State.ScriptsMustEnd() {
		if sc.changes > 0 {
			h.Runner.Effects.Local.MarkChanged()
		}
		tx.Dirty, sc.outer.Outcome.Published = 0, false // half a script must not reach the AOF
	}
	if out := h.Frame.Ctx.W; cap(out.Buf) > maxKeptReply {
		out.Buf = nil
	}
	h.Frame.Trim()
	sc.outer, sc.session = nil, nil
}
