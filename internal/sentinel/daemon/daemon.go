// Package daemon runs the state machine of package sentinel. It makes no decision about the protocol.
//
// A [Driver] turns commands, replies and ticks into steps, and hands the resulting actions to a [System]. The
// simulation runs the same Driver on a System of its own. A [Daemon] is a Driver on the System of a real process.
//
// A step never waits. Dials, writes, name lookups, saves and scripts run on goroutines of their own, so neither a slow
// disk nor a slow name server delays a PING.
package daemon

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/config"
	"sigrun/internal/net/peer"
	"sigrun/internal/notify/pubsub"
	"sigrun/internal/sentinel"
	"sigrun/internal/sentinel/conf"
	"sigrun/internal/sentinel/notifier"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/proc"
	"sigrun/internal/sys/vfs"
)

// Options are what a Daemon needs.
type Options struct {
	Config *config.Store
	Clock  clock.Clock
	Events *pubsub.Publisher // the Daemon owns it
	Logf   logs.Func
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
	*Driver
	process *process
}

// Start reads the "sentinel" lines, makes sure that the file is writable, and begins to monitor. The error is a
// message for the operator.
func Start(o Options) (*Daemon, error) {
	file, err := readFile(o.Config)
	if err != nil {
		return nil, err
	}

	p := &process{opt: o}
	o.Config.OnRewrite(p.saving.Lines, conf.Directives()...)
	saveErr := p.saveNow(file)
	if vfs.IsReadOnly(saveErr) { // other errors, such as a full disk, may be temporary
		const format = "Sentinel config file %s is not writable: %v. Exiting..."
		return nil, conf.Error(fmt.Sprintf(format, o.Config.File(), saveErr))
	}

	driver := NewDriver(p, file, sentinel.Options{
		Port:     o.Port,
		Password: o.Config.String(config.RequirePass),
		Random:   rng.NewRandom(),
		Resolved: lookUpPrimaries(file.Groups),
	})
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.scripts = notifier.New(o.Clock, proc.Spawn, driver.reportScript)
	driver.Start(saveErr)
	return &Daemon{driver, p}, nil
}

// readFile returns the state in the config file. At the first start, it makes up the Sentinel's ID.
func readFile(cfg *config.Store) (conf.File, error) {
	if cfg.File() == "" {
		return conf.File{}, conf.Error("Sentinel needs config file on disk to save state. Exiting...")
	}
	if cfg.Bool(config.ClusterEnabled) {
		return conf.File{}, conf.Error("A Sentinel cannot be a cluster node. Remove cluster-enabled. Exiting...")
	}
	file, err := conf.Parse(cfg.Directives().Sentinel, conf.Machine{Executable: proc.Executable})
	file.ID = cmp.Or(file.ID, rng.Hex(conf.IDLength))
	return file, err
}

// Close saves what has changed, and ends all links and scripts. A nil Daemon ignores it.
func (d *Daemon) Close() {
	if d == nil {
		return
	}
	p := d.process
	d.Stop(p.cancel)
	<-p.ctx.Done()
	p.running.Wait()
	p.scripts.Close()
}

// Scripts returns the scripts that run or wait, and the time by their clock.
func (d *Daemon) Scripts() (jobs []notifier.Job, now time.Duration) {
	return d.process.scripts.Jobs(), d.process.Now().Now
}

// Info returns the fields of INFO sentinel.
func (d *Daemon) Info() (f sentinel.Fields) {
	jobs := d.process.scripts.Jobs()
	running := 0
	for _, j := range jobs {
		if j.Running {
			running++
		}
	}

	add := func(name string, value any) { f = append(f, name, fmt.Sprint(value)) }
	d.Step(func(n *sentinel.Node) {
		inTilt, since, tilts := n.Tilt()
		tiltFlag, tiltSeconds := 0, int64(-1)
		if inTilt {
			tiltFlag, tiltSeconds = 1, int64(since/time.Second)
		}
		add("sentinel_masters", len(n.Groups()))
		add("sentinel_tilt", tiltFlag)
		add("sentinel_tilt_since_seconds", tiltSeconds)
		add("sentinel_total_tilt", tilts)
		add("sentinel_running_scripts", running)
		add("sentinel_scripts_queue_length", len(jobs))
		add("sentinel_simulate_failure_flags", *n.CrashPoints())
		for i, g := range n.Groups() {
			add(fmt.Sprint("master", i), g.View().Summary())
		}
	})
	return f
}
