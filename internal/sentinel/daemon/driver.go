package daemon

import (
	"fmt"
	"sync"
	"time"

	"sigrun/internal/net/resp"
	"sigrun/internal/sentinel"
	"sigrun/internal/sentinel/conf"
	"sigrun/internal/sentinel/notifier"
	"sigrun/internal/sys/logs"
)

const (
	// DialTimeout is how long a System tries to connect. It is short because TCP repeats its first packet less and
	// less often. A new dial finds a server within a second of its return.
	DialTimeout = 2 * time.Second
	// crashStatus is the exit status after SENTINEL SIMULATE-FAILURE.
	crashStatus = 99
)

// System is the world around a Driver: that of a real process, or a simulated one.
//
// The Driver calls it during a step. So no method may block, or call one of its callbacks before it returns.
type System interface {
	// Now reads both clocks.
	Now() sentinel.Moment
	// After calls f once d has passed on the monotonic clock, unless stop is called first.
	After(d time.Duration, f func()) (stop func())
	// Dial starts to open a connection, and reports what becomes of it.
	Dial(to sentinel.Dial, report LinkEvents) Link
	// LookUp calls done with an IP address of host, or with "".
	LookUp(host string, done func(ip string))
	// Save replaces the config file durably, and then calls done.
	Save(f conf.File, done func(err error))
	// Log writes a line to the log.
	Log(level logs.Level, text string)
	// Publish sends a message to this Sentinel's subscribers.
	Publish(channel, message string)
	// RunScript queues a notification or reconfiguration script.
	RunScript(argv []string, limits notifier.Limits)
	// Exit ends the process.
	Exit(status int)
}

// Link is a connection to a server or to another Sentinel.
type Link interface {
	// Send queues a command. The Driver calls it only after LinkEvents.Connected.
	Send(command []string)
	// Close drops the connection, or the attempt to open it, with all that has not been sent yet. A command that is
	// stuck in a partition must not arrive long after the link was given up.
	Close()
}

// LinkEvents reports the events of one link to the Driver. Each call runs one step.
type LinkEvents struct {
	driver *Driver
	id     sentinel.LinkID
}

// Connected reports that the link is open. localIP is this end of it.
func (e LinkEvents) Connected(localIP string) {
	e.driver.Step(func(n *sentinel.Node) { n.Connected(e.id, localIP) })
}

// Received reports a reply or a message.
func (e LinkEvents) Received(r resp.Reply) {
	e.driver.Step(func(n *sentinel.Node) { n.Received(e.id, r) })
}

// Lost reports that the link could not be opened, or has ended.
func (e LinkEvents) Lost() {
	e.driver.Step(func(n *sentinel.Node) { n.Lost(e.id) })
}

// Driver feeds events to a sentinel.Node, and has a System carry out the resulting actions. It starts no goroutine, and
// is safe for concurrent use.
type Driver struct {
	system System

	mu       sync.Mutex // held during a step
	node     *sentinel.Node
	links    map[sentinel.LinkID]Link
	tickAt   time.Duration
	stopTick func()
	stopped  bool
}

// NewDriver returns a Sentinel with the state in f. It makes its first step in Start.
func NewDriver(system System, f conf.File, o sentinel.Options) *Driver {
	return &Driver{
		system:   system,
		node:     sentinel.New(f, o, system.Now()),
		links:    map[sentinel.LinkID]Link{},
		stopTick: func() {},
	}
}

// Start begins to monitor. saveErr is why the file could not be saved, or nil.
func (d *Driver) Start(saveErr error) {
	if saveErr != nil {
		d.Step(func(n *sentinel.Node) { n.Saved(saveErr) }) // the node tries again
	}
	d.Step((*sentinel.Node).Tick)
}

// Stop saves what has changed, and then calls done. From then on the Driver starts nothing new.
func (d *Driver) Stop(done func()) {
	d.Step(func(n *sentinel.Node) {
		n.WhenSaved(func(bool) {
			d.stopped = true
			d.stopTick()
			done()
		})
	})
}

// Step reports an event to the node and carries out its actions. After Stop the event still runs, but nothing comes
// of it.
func (d *Driver) Step(event func(n *sentinel.Node)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	moment := d.system.Now()
	d.node.At(moment)
	event(d.node)
	if d.stopped {
		return
	}

	for _, a := range d.node.Actions() {
		d.perform(a)
	}
	if next := d.node.NextTick(); next != d.tickAt {
		d.stopTick()
		d.tickAt = next
		d.stopTick = d.system.After(next-moment.Now, func() { d.Step((*sentinel.Node).Tick) })
	}
}

// perform carries out an action. REQUIRES: d.mu.
func (d *Driver) perform(a sentinel.Action) {
	switch a := a.(type) {
	case sentinel.Dial:
		d.links[a.Link] = d.system.Dial(a, LinkEvents{d, a.Link})
	case sentinel.Send:
		d.links[a.Link].Send(a.Command)
	case sentinel.Hangup:
		d.links[a.Link].Close()
		delete(d.links, a.Link)
	case sentinel.Resolve:
		d.Resolve(a.Host, func(*sentinel.Node, bool) {})
	case sentinel.Save:
		d.system.Save(a.File, func(err error) {
			d.Step(func(n *sentinel.Node) { n.Saved(err) })
		})
	case sentinel.Event:
		d.system.Log(a.Level, a.Type+" "+a.Text)
		d.system.Publish(a.Type, a.Text)
	case sentinel.Log:
		d.system.Log(a.Level, a.Text)
	case sentinel.Run:
		periods := d.node.Periods()
		d.system.RunScript(a.Argv, notifier.Limits{
			Runtime:    periods.ScriptRuntime.Duration(),
			RetryDelay: periods.ScriptRetryDelay.Duration(),
		})
	case sentinel.Crash:
		d.system.Exit(crashStatus)
	default:
		panic(fmt.Sprintf("BUG: nobody performs a %T", a))
	}
}

// Resolve looks up a name in the background. It then tells the node, and calls done in the same step. Call it only
// during a step.
func (d *Driver) Resolve(host string, done func(n *sentinel.Node, found bool)) {
	if d.stopped {
		return
	}
	d.system.LookUp(host, func(ip string) {
		d.Step(func(n *sentinel.Node) {
			n.Resolved(host, ip)
			done(n, ip != "")
		})
	})
}

// reportScript publishes an event about a script that has failed.
func (d *Driver) reportScript(event, text string) {
	d.Step(func(*sentinel.Node) { d.perform(sentinel.Event{Level: logs.Warning, Type: event, Text: text}) })
}
