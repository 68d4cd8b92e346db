package scripttest

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"sigrun/internal/testkit"
)

// starter starts a server, as testkit.StartPeer does.
type starter func(t testing.TB, args ...string) *testkit.Server

// playOnNew plays the script on a server of its own, and returns an outcome for each step.
func (s *Script) playOnNew(t testing.TB, start starter, args []string, proto int) []Outcome {
	t.Helper()
	args = slices.Concat(args, s.config)
	if s.effects {
		args = slices.Concat(observerArgs, args)
	}
	server := start(t, args...)
	defer server.Kill9()

	p := &player{t: t, script: s, addr: server.Addr, proto: proto}
	if s.effects {
		p.observer = newObserver(t, server)
	}
	return p.run()
}

// Play plays the script on the server at addr, over connections that begin in RESP version proto. It returns an
// outcome for each step, without effects, and compares nothing.
func (s *Script) Play(t testing.TB, addr string, proto int) []Outcome {
	t.Helper()
	p := &player{t: t, script: s, addr: addr, proto: proto}
	return p.run()
}

// player plays a script on a server.
type player struct {
	t        testing.TB
	script   *Script
	addr     string
	proto    int
	observer *observer // nil if the script has no effects

	clients  map[string]*testkit.Client
	selected map[string]string // the database of each connection that has selected one
}

func (p *player) run() []Outcome {
	p.t.Helper()
	p.clients = map[string]*testkit.Client{}
	p.selected = map[string]string{}
	defer func() {
		for _, c := range p.clients {
			c.Close()
		}
	}()

	outcomes := make([]Outcome, len(p.script.Steps))
	began, waited := time.Now(), time.Duration(0)
	for i, step := range p.script.Steps {
		outcomes[i] = p.play(step)
		waited += step.Wait
		outcomes[i].Elapsed = (time.Since(began) - waited).Milliseconds() + 1 // rounded up
	}
	return outcomes
}

func (p *player) play(step *Step) Outcome {
	p.t.Helper()
	if step.Verb == VerbWait {
		time.Sleep(step.Wait)
		return Outcome{None: true}
	}

	c := p.client(step.Client)
	now := time.Now().UnixMilli()
	outcome, err := p.exchange(c, step)
	if testkit.IsClosed(err) {
		c.Close()
		delete(p.clients, step.Client)
		delete(p.selected, step.Client)
		outcome = Outcome{Closed: true}
	} else if err != nil {
		p.t.Fatalf("%s: %v", p.script.where(step), err)
	}
	outcome.Now = now

	if db, selects := step.Selects(); selects && outcome.Reply.IsOK() {
		p.selected[step.Client] = db
	}
	if p.observer != nil {
		events := p.observer.events(cmp.Or(p.selected[step.Client], "0"))
		outcome.Effects = step.EffectLines(p.observer.logged(), events, now)
	}
	return outcome
}

// Selects reports whether the step is a SELECT, and of which database.
func (s *Step) Selects() (db string, ok bool) {
	if len(s.Args) != 2 || !strings.EqualFold(s.Args[0], "SELECT") {
		return "", false
	}
	return s.Args[1], true
}

// client returns the named connection, which it opens if necessary.
func (p *player) client(name string) *testkit.Client {
	if c := p.clients[name]; c != nil {
		return c
	}
	c := testkit.Dial(p.t, p.addr)
	if p.proto != 2 {
		c.Do("HELLO", strconv.Itoa(p.proto)) // this may fail, if the server wants AUTH first
	}
	p.clients[name] = c
	return c
}

// exchange sends and reads as the step's verb says. The error is that of the connection.
func (p *player) exchange(c *testkit.Client, step *Step) (Outcome, error) {
	request := testkit.AppendCommand(nil, step.Args...)
	switch step.Verb {
	case VerbRead:
		reply, err := c.ReceiveAny()
		return Outcome{Reply: reply}, err
	case VerbSend:
		return Outcome{None: true}, c.SendRaw(request)
	case VerbBlock:
		return Outcome{None: true}, p.block(c, step, request)
	case VerbRaw:
		request = []byte(strings.Join(step.Args, ""))
	}

	if err := c.SendRaw(request); err != nil {
		return Outcome{}, err
	}
	reply, err := c.Receive()
	return Outcome{Reply: reply}, err
}

// block sends a request, and waits until the server counts one more blocked client.
func (p *player) block(c *testkit.Client, step *Step, request []byte) error {
	before := p.blockedClients()
	if err := c.SendRaw(request); err != nil {
		return err
	}
	what := "a blocked client after " + p.script.where(step)
	testkit.Eventually(p.t, what, func() bool { return p.blockedClients() > before })
	return nil
}

func (p *player) blockedClients() int {
	c := testkit.Dial(p.t, p.addr)
	defer c.Close()
	count, err := strconv.Atoi(c.Info("blocked_clients"))
	testkit.NoError(p.t, err)

	// The server must be done with this connection before the script counts or kills clients.
	c.MustDo("QUIT")
	if _, err := c.Receive(); !testkit.IsClosed(err) {
		p.t.Fatalf("the connection did not end after QUIT: %v", err)
	}
	return count
}
