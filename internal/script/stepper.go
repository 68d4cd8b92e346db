package script

import (
	"errors"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/exec/sandbox"
	"sigrun/internal/exec/session"
	"sigrun/internal/script/lua"
	"sigrun/internal/script/lua/ldb"
)

// A script that is being debugged has its own Lua state, and a goroutine that keeps its stack
// between the client's requests. For each request, the worker admits and runs the original EVAL
// again. Its handler hands control to that goroutine and waits to get it back. So the two never
// run at once, and the script touches the server only while all partitions are locked.

// progress is why a script has handed control back.
type progress uint8

const (
	stopped  progress = iota // the debugger needs a command
	paused                   // the time slice is over, so other clients can run
	finished                 // the goroutine has ended
)

// sliceTime is how long a script in a sandbox may keep other clients waiting.
const sliceTime = 20 * time.Millisecond

var (
	errClientGone = errors.New("the debugging client has gone")
	errNoLine     = errors.New("timeout during Lua debugging, in code where the debugger cannot stop")
)

// stepper is one run of a script under the debugger. It implements session.Debugger.
type stepper struct {
	runner
	spec    *command.Spec // the EVAL command being debugged
	argv    [][]byte
	flags   flags
	state   *lua.State
	sandbox *sandbox.Sandbox // nil in sync mode
	release func()

	proceed  chan struct{} // closed when the client has gone
	handBack chan progress
	progress progress
	request  []string
	lastStep *exec.StepState // nil before the first step

	stepBegan, sliceBegan clock.Mono
	overdueSince          clock.Mono // when the step exceeded its time limit; 0 if it has not

	results []lua.Value
	failure *lua.Error
}

// compile prepares the script and the debugger. body is code with its shebang.
func (p *stepper) compile(c *command.Ctx, body, code string) (*lua.Chunk, error) {
	if err := mayCompile(c, code); err != nil {
		return nil, err
	}
	p.debugger = ldb.New(body, func() ([]string, error) {
		err := p.park(stopped)
		return p.request, err
	})
	return lua.CompileHooked(code, "user_script", p.debugger.Hook)
}

// launch starts the script's goroutine, which waits for the first step.
func (p *stepper) launch(fn lua.Value) {
	p.proceed, p.handBack = make(chan struct{}), make(chan progress)
	p.state.Interrupt = p.watchTime
	go func() {
		<-p.proceed
		p.results, p.failure = p.state.Run(fn)
		p.handBack <- finished
	}()
}

// park hands control from the script back to the loop, until the next step.
func (p *stepper) park(why progress) error {
	p.handBack <- why
	if _, open := <-p.proceed; !open {
		return errClientGone
	}
	return nil
}

// watchTime keeps a step from taking too long. The script calls it every so often.
func (p *stepper) watchTime() error {
	if p.run.c == nil {
		return errClientGone
	}
	engine := exec.EngineOf(p.run.c)
	now, timeoutMillis := engine.Clock.Mono(), busyThreshold(engine)
	switch {
	case engine.State.ScriptsMustEnd():
		return errServerEnds
	case p.overdueSince == 0 && now.Sub(p.stepBegan).Milliseconds() >= timeoutMillis:
		p.overdueSince = now
		p.debugger.TimeOut()
	case p.overdueSince != 0 && now.Sub(p.overdueSince).Milliseconds() >= timeoutMillis:
		return errNoLine
	case p.sandbox != nil && p.request != nil && now.Sub(p.sliceBegan) >= sliceTime:
		return p.park(paused)
	}
	return nil
}

// step lets the script or the debugger work on the client's request, and replies.
func (p *stepper) step(c *command.Ctx) error {
	s := exec.SessionOf(c)
	sc := beginScript(c, p.flags, c.Spec.Is(command.ReadOnly))
	sc.Sandbox = p.sandbox
	if p.lastStep != nil {
		sc.Resume(p.lastStep)
	}
	p.sliceBegan = exec.EngineOf(c).Clock.Mono()
	if p.progress == stopped {
		p.stepBegan, p.overdueSince = p.sliceBegan, 0
	}
	p.run = run{c: c, script: sc}
	p.proceed <- struct{}{}
	p.progress = <-p.handBack
	p.run, p.lastStep = run{}, sc.EndStep()
	switch p.progress {
	case stopped:
		writeLines(c, p.debugger.Output())
	case finished:
		p.Close(s)
		endSession(c, p.debugger.Output())
		return replyWith(c, sc, p.results, p.failure)
	}
	return nil
}

func writeLines(c *command.Ctx, lines []string) {
	c.W.Array(len(lines))
	for _, line := range lines {
		c.W.SimpleString(line)
	}
}

// endSession writes the debugger's last lines. The connection closes after the next reply.
func endSession(c *command.Ctx, lines []string) {
	writeLines(c, append(lines, "<endsession>"))
	exec.SessionOf(c).Quit()
}

// Take implements session.Debugger.
func (p *stepper) Take(request [][]byte) (*command.Spec, [][]byte) {
	p.request = make([]string, len(request))
	for i, word := range request {
		p.request[i] = string(word)
	}
	return p.spec, p.argv
}

// Unfinished implements session.Debugger.
func (p *stepper) Unfinished() bool { return p.progress == paused }

// Close implements session.Debugger.
func (p *stepper) Close(s *session.Session) {
	close(p.proceed)
	for p.progress != finished {
		p.progress = <-p.handBack
	}
	s.Input.Debugger = nil
	p.release()
}
