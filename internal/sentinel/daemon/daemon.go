// Package daemon drives the state machine of package sentinel in a real process. It turns
// commands, replies and ticks into steps, and carries out the actions that they return. It
// makes no decision about the protocol.
//
// A step never waits. Dials, writes, name lookups, saves and scripts run on goroutines of
// their own, so neither a slow disk nor a slow name server delays a PING.
package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/config"
	"sigrun/internal/net/peer"
	"sigrun/internal/notify/pubsub"
	"sigrun/internal/repl/wire"
	"sigrun/internal/sentinel"
	"sigrun/internal/sentinel/conf"
	"sigrun/internal/sentinel/notifier"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/proc"
	"sigrun/internal/sys/vfs"
)

const (
	lookupTimeout = 5 * time.Second
	crashStatus   = 99
)

// Options are what a Daemon needs.
type Options struct {
	Config *config.Store
	Clock  clock.Clock
	Events *pubsub.Publisher // the Daemon owns it
	Logf   func(level logs.Level, format string, args ...any)
	Port   int // where other Sentinels reach this one
	// Dialer connects to servers and to other Sentinels. The Daemon sets its time limits.
	Dialer peer.Dialer
	// BeforeSave prepares Config.Rewrite, which runs while clients are served.
	BeforeSave func()
	// Exit ends the process, for SENTINEL SIMULATE-FAILURE.
	Exit func(code int)
}

// Daemon is a running Sentinel. It is safe for concurrent use.
type Daemon struct {
	opt     Options
	scripts *notifier.Queue
	saving  conf.File // belongs to the one save that runs

	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu       sync.Mutex // held during a step
	node     *sentinel.Node
	links    map[sentinel.LinkID]*link
	tickAt   time.Duration
	stopTick func()
}

// Start reads the "sentinel" lines, makes sure that the file is writable, and begins to
// monitor. The error is a message for the operator.
func Start(o Options) (*Daemon, error) {
	if o.Config.File() == "" {
		return nil, conf.Error("Sentinel needs config file on disk to save state. Exiting...")
	}
	if o.Config.Bool(config.ClusterEnabled) {
		return nil, conf.Error("A Sentinel cannot be a cluster node. Remove cluster-enabled. Exiting...")
	}
	file, err := conf.Parse(o.Config.Directives().Sentinel, conf.Machine{Executable: proc.Executable})
	if err != nil {
		return nil, err
	}
	file.ID = cmp.Or(file.ID, rng.Hex(conf.IDLength))
	d := &Daemon{opt: o, links: map[sentinel.LinkID]*link{}, stopTick: func() {}}
	o.Config.OnRewrite(d.saving.Lines, conf.Directives()...)
	unsaved := d.save(file)
	if vfs.IsReadOnly(unsaved) {
		const complaint = "Sentinel config file %s is not writable: %v. Exiting..."
		return nil, conf.Error(fmt.Sprintf(complaint, o.Config.File(), unsaved))
	}
	d.ctx, d.cancel = context.WithCancel(context.Background())
	d.scripts = notifier.New(o.Clock, proc.Spawn, func(event, text string) {
		d.Step(func(*sentinel.Node) { d.perform(sentinel.Event{Level: logs.Warning, Type: event, Text: text}) })
	})
	resolved := lookUpPrimaries(file.Groups)
	d.node = sentinel.New(file, sentinel.Options{Port: o.Port, Password: o.Config.String(config.RequirePass),
		Random: rng.NewRandom(), Resolved: resolved}, d.moment())
	if unsaved != nil {
		d.Step(func(n *sentinel.Node) { n.Saved(unsaved) }) // it tries again
	}
	d.Step((*sentinel.Node).Tick)
	return d, nil
}

// Close saves what has changed, and ends all links and scripts. A nil Daemon ignores it.
func (d *Daemon) Close() {
	if d == nil {
		return
	}
	d.Step(func(n *sentinel.Node) {
		n.WhenSaved(func(bool) {
			d.cancel()
			d.stopTick()
		})
	})
	<-d.ctx.Done()
	d.running.Wait()
	d.scripts.Close()
}

func (d *Daemon) moment() sentinel.Moment {
	return sentinel.Moment{Now: time.Duration(d.opt.Clock.Mono()), Wall: time.UnixMicro(d.opt.Clock.Wall())}
}

// Step reports an event to the node and carries out its actions. After Close the event still
// runs, but nothing comes of it.
func (d *Daemon) Step(event func(n *sentinel.Node)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	m := d.moment()
	d.node.At(m)
	event(d.node)
	if d.ctx.Err() != nil {
		return
	}
	for _, a := range d.node.Actions() {
		d.perform(a)
	}
	if next := d.node.NextTick(); next != d.tickAt {
		d.stopTick()
		d.tickAt, d.stopTick = next, clock.AfterFunc(d.opt.Clock, next-m.Now, func() { d.Step((*sentinel.Node).Tick) })
	}
}

// perform carries out an action. REQUIRES: d.mu.
func (d *Daemon) perform(a sentinel.Action) {
	switch a := a.(type) {
	case sentinel.Dial:
		d.links[a.Link] = d.open(a)
	case sentinel.Send:
		d.links[a.Link].send(a.Command)
	case sentinel.Hangup:
		d.links[a.Link].cancel()
		delete(d.links, a.Link)
	case sentinel.Resolve:
		d.Resolve(a.Host, func(*sentinel.Node, bool) {})
	case sentinel.Save:
		d.running.Go(func() {
			err := d.save(a.File)
			d.Step(func(n *sentinel.Node) { n.Saved(err) })
		})
	case sentinel.Event:
		d.opt.Logf(a.Level, "%s %s", a.Type, a.Text)
		d.opt.Events.Publish(pubsub.Channel, []byte(a.Type), []byte(a.Text))
	case sentinel.Log:
		d.opt.Logf(a.Level, "%s", a.Text)
	case sentinel.Run:
		p := d.node.Periods()
		d.scripts.Add(a.Argv, notifier.Limits{Runtime: p.ScriptRuntime.Duration(), RetryDelay: p.ScriptRetryDelay.Duration()})
	case sentinel.Crash:
		d.opt.Exit(crashStatus)
	default:
		panic(fmt.Sprintf("BUG: nobody performs a %T", a))
	}
}

func (d *Daemon) save(f conf.File) error {
	d.saving = f
	d.opt.BeforeSave()
	err := d.opt.Config.Rewrite()
	if failed, ok := errors.AsType[*config.RewriteError](err); ok {
		return saveError{failed.Err}
	}
	return err
}

// saveError words an error of the file system as Valkey's log does.
type saveError struct{ err error }

func (e saveError) Error() string { return vfs.Reason(e.err) }

func (e saveError) Unwrap() error { return e.err }

// Resolve looks up a name in the background. It then tells the node, and calls done in the
// same step. Call it only during a step.
func (d *Daemon) Resolve(host string, done func(n *sentinel.Node, found bool)) {
	if d.ctx.Err() != nil {
		return
	}
	d.running.Go(func() {
		ip := lookUp(d.ctx, host)
		if ip == "" && d.ctx.Err() == nil {
			d.opt.Logf(logs.Warning, "Failed to resolve hostname '%s'", host)
		}
		d.Step(func(n *sentinel.Node) {
			n.Resolved(host, ip)
			done(n, ip != "")
		})
	})
}

// lookUpPrimaries returns the addresses of the primaries that have names, so that even the first
// client gets an address. It has "" for a name that does not resolve.
func lookUpPrimaries(groups []conf.Group) map[string]string {
	var mu sync.Mutex
	var lookups sync.WaitGroup
	resolved := map[string]string{}
	for _, g := range groups {
		if wire.IsIP(g.Primary.Host) {
			continue
		}
		lookups.Go(func() {
			ip := lookUp(context.Background(), g.Primary.Host)
			mu.Lock()
			defer mu.Unlock()
			resolved[g.Primary.Host] = ip
		})
	}
	lookups.Wait()
	return resolved
}

// lookUp returns the lowest address of host, or "". So it prefers IPv4, and all Sentinels get
// the same answer.
func lookUp(ctx context.Context, host string) string {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	found, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil || len(found) == 0 {
		return ""
	}
	return slices.MinFunc(found, func(a, b netip.Addr) int { return a.Unmap().Compare(b.Unmap()) }).Unmap().String()
}

// Scripts returns the scripts that run or wait, and the time by their clock.
func (d *Daemon) Scripts() (jobs []notifier.Job, now time.Duration) {
	return d.scripts.Jobs(), d.moment().Now
}

// Info returns the fields of INFO sentinel.
func (d *Daemon) Info() (f sentinel.Fields) {
	add := func(name string, value any) { f = append(f, name, fmt.Sprint(value)) }
	jobs := d.scripts.Jobs()
	queued := len(jobs)
	d.Step(func(n *sentinel.Node) {
		tilted, since, total := n.Tilt()
		flag, seconds := 0, int64(-1)
		if tilted {
			flag, seconds = 1, int64(since/time.Second)
		}
		add("sentinel_masters", len(n.Groups()))
		add("sentinel_tilt", flag)
		add("sentinel_tilt_since_seconds", seconds)
		add("sentinel_total_tilt", total)
		add("sentinel_running_scripts", len(slices.DeleteFunc(jobs, func(j notifier.Job) bool { return !j.Running })))
		add("sentinel_scripts_queue_length", queued)
		add("sentinel_simulate_failure_flags", *n.CrashPoints())
		for i, g := range n.Groups() {
			add(fmt.Sprint("master", i), g.View().Summary())
		}
	})
	return f
}
