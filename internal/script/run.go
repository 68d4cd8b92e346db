package script

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/memory/budget"
	"sigrun/internal/script/lua"
	"sigrun/internal/script/lua/ldb"
	"sigrun/internal/sys/logs"
)

const errLongReply = command.ReplyError("ERR The reply of the script is longer than lua-memory-limit")

// runner runs one script, function or library at a time, and implements the redis.* API that they call.
type runner struct {
	run         run
	args        argBuffer
	random      *num.Random  // state of math.random; shared by all interpreters, and survives flushes
	interrupter func() error // the method value rn.interrupt, cached to save an allocation per run
	busy        *busyList

	debugger *ldb.Debugger // nil except under SCRIPT DEBUG
}

// run is the script that is running.
type run struct {
	c       *command.Ctx
	script  *exec.Script
	loading *library // the library being loaded, or nil
	name    string   // function name, or "" for EVAL
	began   clock.Mono
	yielded clock.Mono  // when the busy script last let other clients be served; 0 if never
	calls   int         // number of commands called so far
	busy    *busyScript // the script's entry in the busyList, or nil

	timedOut bool // the script was killed at busy-script-timeout
	silent   bool // suppress redis.log, because the library's code has run before
	inServer bool // control is outside Lua, running a command or serving other clients
}

// callsPerPoll is how many commands a script calls between two reads of the clock. Commands may
// take much longer than the script's own steps.
const callsPerPoll = 16

// stepsPerCall is how many Lua steps each command is charged under the debugger. There the clock is checked only every
// so many steps, and a command may take much longer than a step.
const stepsPerCall = 64

// yieldEvery is how often a busy script pauses so that other clients of its event loop are served.
const yieldEvery = time.Millisecond

// Errors that end a script from outside.
var (
	errKilledScript   = errors.New("Script killed by user with SCRIPT KILL.")
	errKilledFunction = errors.New("Script killed by user with FUNCTION KILL.")
	errTimedOut       = errors.New("Script killed because it exceeded busy-script-timeout. It has had no effect.")
	errServerEnds     = errors.New("Script stopped because the server is shutting down.")
)

// parseKeys parses and validates numkeys, which is argument 2. It returns bad if numkeys is not an integer.
func parseKeys(c *command.Ctx, bad error) (n int, err error) { return countKeys(c.Argv, bad) }

func countKeys(argv [][]byte, bad error) (n int, err error) {
	switch v, isInteger := num.ParseInt(argv[2]); {
	case !isInteger:
		return 0, bad
	case v > int64(len(argv)-3):
		return 0, command.ReplyError("ERR Number of keys can't be greater than number of args")
	case v < 0:
		return 0, command.ReplyError("ERR Number of keys can't be negative")
	default:
		return int(v), nil
	}
}

// mayRun returns an error if a script with the flags f must not start now. readOnly is set for the _RO commands.
func mayRun(c *command.Ctx, f flags, readOnly bool) error {
	checker := exec.AdmissionOf(c)
	if err := checker.AdmitScript(exec.SessionOf(c), f.declared()); err != nil || !f.known {
		return err
	}
	switch {
	case f.noCluster && c.Config.Bool(config.ClusterEnabled):
		return command.ReplyError("ERR Can not run script on cluster, 'no-cluster' flag is set.")
	case !f.noWrites && !f.allowOOM && checker.OutOfMemory():
		return command.OOM(c.Tx)
	case readOnly && !f.noWrites:
		return command.ReplyError("ERR Can not execute a script with write flag using *_ro command.")
	}
	return nil
}

func beginScript(c *command.Ctx, f flags, readOnly bool) *exec.Script {
	s := exec.SessionOf(c)
	sc := exec.BeginScript(c, s)
	sc.ReadOnly = readOnly || f.noWrites
	exec.AdmissionOf(c).SingleSlotScript = f.known && !f.crossSlot
	sc.OOMAllowed = f.allowOOM || f.known
	return sc
}

// entryPoint is the script or function that a command runs.
type entryPoint struct {
	name    string // function name, or "" for EVAL
	flags   flags
	fn      lua.Value
	lasting bool // coroutines may outlive the call, which makes the call slower
}

// execute runs a Lua function as the command of c, and replies.
func (rn *runner) execute(c *command.Ctx, st *lua.State, entry entryPoint, args ...lua.Value) error {
	readOnly := c.Spec.Is(command.ReadOnly)
	if err := mayRun(c, entry.flags, readOnly); err != nil {
		return err
	}
	sc := beginScript(c, entry.flags, readOnly)
	rn.run = run{c: c, script: sc, name: entry.name}
	st.Interrupt, st.Refusal = rn.interrupter, nil
	ret, err, returned := rn.interpret(st, entry, args)
	defer clear(ret) // otherwise a large result would stay in memory until the next script
	var killed error
	if rn.run.busy != nil {
		killed = rn.endBusy(err)
	} else {
		sc.End()
	}
	rn.run = run{}
	if !returned {
		return command.ErrPanicked
	}
	if killed != nil {
		return killed
	}
	if sc.Starved() {
		return budget.ErrMemory
	}
	reply := replyWith(c, sc, ret, err)
	switch refusal := fatalRefusal(st, err); {
	case refusal == lua.ErrNoSpareMemory, c.W.Overflowed:
		c.Outcome.Starved = true
	case refusal != nil:
		sc.Exceed(c, refusal)
	case reply == errLongReply:
		sc.Exceed(c, reply)
	}
	return reply
}

// fatalRefusal returns the refusal of memory that has ended a script, or nil. failure is the script's error, or nil.
// Only the text of an error survives pcall, and raising it again adds a prefix.
func fatalRefusal(st *lua.State, failure *lua.Error) error {
	if failure == nil || st.Refusal == nil || !strings.Contains(errorText(failure.Value), st.Refusal.Error()) {
		return nil
	}
	return st.Refusal
}

// endBusy ends a script that has become busy. If the script was killed, it returns the reply. failure is the script's
// own error, or nil.
func (rn *runner) endBusy(failure *lua.Error) (killed error) {
	r, engine := &rn.run, exec.EngineOf(rn.run.c)
	rn.busy.seal(r.busy)
	if why := r.killed(); why != nil {
		engine.Logf(logs.Notice, "%s", why)
		reply := command.ReplyError("ERR " + why.Error() + errorLocation(failure))
		r.script.Discard(reply)
		killed = reply
	}
	r.script.End()
	rn.busy.remove(engine.State, r.busy)
	return killed
}

// interpret runs the script's function. A panic in the interpreter fails only the script, with returned set to false,
// unless the script has already written data.
func (rn *runner) interpret(
	st *lua.State, entry entryPoint, args []lua.Value,
) (ret []lua.Value, err *lua.Error, returned bool) {
	r := &rn.run
	panics := exec.EngineOf(r.c).Panics
	defer func() {
		if !returned && panics != nil && !r.script.Wrote() && !r.inServer {
			panics.Record("a script", recover())
		}
	}()
	r.script.Interpret()
	if entry.lasting {
		// Clone args, or it would escape to the heap in the other branch too.
		ret, err = st.RunLasting(entry.fn, slices.Clone(args)...)
	} else {
		ret, err = st.Run(entry.fn, args...)
	}
	return ret, err, true
}

// replyWith replies with the results of a script that has ended, or with its error.
func replyWith(c *command.Ctx, sc *exec.Script, ret []lua.Value, err *lua.Error) error {
	r := replier{
		w: c.W, bools: sc.Proto3(), errors: &exec.RecorderOf(c).Errors, start: len(c.W.Buf), limit: limit(c),
	}
	switch {
	case err != nil:
		r.error(err.Value.Table(), errorText(err.Value)+errorLocation(err))
	case len(ret) > 0:
		r.value(ret[0], 0)
	default:
		r.value(lua.Nil, 0)
	}
	if r.full() {
		c.W.Buf = c.W.Buf[:r.start]
		return errLongReply
	}
	if r.failed {
		return command.ErrNoReply
	}
	return nil
}

// interrupt is called periodically by the Lua VM. It lets other clients be served during a slow script, and returns an
// error if the script must stop.
func (rn *runner) interrupt() error {
	r := &rn.run
	if r.c == nil || r.script == nil {
		return nil
	}
	engine := exec.EngineOf(r.c)
	now := engine.Clock.Mono()
	if engine.State.ScriptsMustEnd() {
		return errServerEnds
	}
	if r.script.Starved() {
		return budget.ErrMemory
	}
	if err := r.killed(); err != nil {
		return err
	}
	if r.began == 0 {
		r.began = now
		return nil
	}
	busyMillis := now.Sub(r.began).Milliseconds() - busyThreshold(engine)
	if busyMillis < 0 || now.Sub(r.yielded) < yieldEvery {
		r.script.GiveWay(now)
		return nil
	}
	if r.yielded == 0 {
		r.logTooLong(engine, now)
	}
	r.inServer = true
	r.script.DetachIdle(rn.becomeBusy)
	r.inServer = false
	r.yielded = engine.Clock.Mono()
	// Nothing else would end the outage: the group keeps its leader, because a script delays no heartbeat.
	timeout := engine.Config.Int(config.BusyScriptTimeout)
	if r.busy != nil && engine.Durability.Grouped() && timeout > 0 && busyMillis >= timeout {
		r.timedOut = r.script.Kill()
	}
	return r.killed()
}

// busyThreshold returns after how many milliseconds a script is busy. With busy-reply-threshold 0 other clients get no
// error, but probes must still learn that they wait.
func busyThreshold(engine *exec.Engine) int64 {
	const usual = 5000
	return cmp.Or(engine.Config.Int(config.BusyReplyThreshold), usual)
}

// beforeCommand counts a command of the script, and periodically polls for interrupts. So even a script that spends
// most of its time in commands yields to other clients and can be killed.
func (rn *runner) beforeCommand(st *lua.State) {
	if r := &rn.run; r.calls%callsPerPoll == 0 || r.yielded != 0 {
		st.Poll()
	}
	rn.run.calls++
}

// send runs the command in rn.args.
func (rn *runner) send(t *lua.Thread) (reply []byte, err error) {
	if rn.debugger == nil {
		rn.beforeCommand(t.State)
	}
	rn.run.inServer = true
	reply, err = rn.run.script.Call(rn.args.argv)
	rn.run.inServer = false
	if err == exec.ErrReplyTooLong {
		t.State.Refusal = err
	}
	if rn.debugger != nil {
		rn.debugger.Called(rn.args.argv, reply, err)
		t.State.Charge(stepsPerCall)
	} else if err != nil {
		t.State.Poll() // the command may have been refused because the script must end, which pcall must not catch
	}
	return reply, err
}

// becomeBusy adds the running script to the busyList, so that other clients get BUSY errors and can kill it.
func (rn *runner) becomeBusy() {
	r := &rn.run
	r.busy = &busyScript{function: r.name, began: r.began, script: r.script}
	for _, a := range r.c.Argv {
		r.busy.argv = append(r.busy.argv, bytes.Clone(a))
	}
	rn.busy.add(exec.EngineOf(r.c).State, r.busy)
}

func (r *run) logTooLong(engine *exec.Engine, now clock.Mono) {
	word, name := "FUNCTION", r.name
	if name == "" {
		word, name = "SCRIPT", string(r.c.Arg(1))
		if !strings.HasPrefix(r.c.Spec.Name, "evalsha") {
			name = sha1Hex(r.c.Arg(1))
		}
	}
	engine.Logf(logs.Warning,
		"Slow script detected: still in execution after %d milliseconds. You can try killing the script using the %s KILL command. Script name is: %s.",
		now.Sub(r.began).Milliseconds(), word, name)
}

// killed returns the error that ends the script, if it has been killed.
func (r *run) killed() error {
	switch {
	case !r.script.Killed():
		return nil
	case r.timedOut:
		return errTimedOut
	case r.name != "":
		return errKilledFunction
	}
	return errKilledScript
}

// errorLocation returns the suffix for an error message that gives the source and line of err, or "" if they are
// unknown.
func errorLocation(err *lua.Error) string {
	if err == nil || err.Source == "" {
		return ""
	}
	return " script: on " + err.Source + ":" + itoa(err.Line) + "."
}

// errorText converts a Lua error value into the text of an error reply, starting with the error code.
func errorText(v lua.Value) string {
	tb := v.Table()
	if tb == nil {
		return lua.CString("ERR " + v.String())
	}
	if s, ok := tb.GetString("err").ToText(); ok {
		return lua.CString(s)
	}
	return "ERR unknown error"
}
