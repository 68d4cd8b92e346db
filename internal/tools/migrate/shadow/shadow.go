// Package shadow is "sigrun migrate shadow". It samples the traffic of the old servers with MONITOR, repeats the reads
// on the old and the new servers, and compares the replies. It checks the other commands for what the new servers
// would refuse, without running them there. It writes to neither side.
//
// Each old primary has a sampler with two goroutines. One drains MONITOR into a bounded queue, and drops what does not
// fit. The other works through the queue:
//
//	check.go, scratch.go   Would the new server refuse the command?
//	rules.go               Can the read be repeated, and when are two replies equal?
//	repeat.go              Ask both sides, within bounds on the old server's work.
//	recheck.go             Is a mismatch a difference, or has the key just changed?
package shadow

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/remote"
)

// Cost tells the user what a run costs the old servers. docs/internals/decisions.md has the measurements.
const Cost = "While this runs, each command costs OLD 1 to 2 µs more CPU, and about 3 µs for each KB of arguments. " +
	"That is 15 % more for plain GETs, and 70 % for pipelined ones. " +
	"The repeated reads take at most a fifth of OLD's time."

// DefaultMaxLag is the default of Options.MaxLag.
const DefaultMaxLag = 10 * time.Second

// Node is a primary. On the new side it may also be a replica of the old one.
type Node struct {
	client.Endpoint
	Slots *hashslot.SlotSet // all slots outside a cluster
}

// Options describe a run.
type Options struct {
	Old, New     []Node // the slots of New must be complete
	NewIsCluster bool
	// Selects reports whether a key of the old side is copied. nil selects all keys. NewDB returns the database that
	// an old one is copied to. nil keeps the numbers. Both must be safe for concurrent use.
	Selects func(db int, key string) bool
	NewDB   func(db int) int

	Duration time.Duration // how long to sample; must be positive
	MaxReads int64         // ends the sampling after this many repeated reads; 0 for no limit
	Timeout  time.Duration // how long a server may be silent, or a replica make no progress; must be positive
	// MaxLag is how long a write may take to reach a new server that is not a replica. 0 means DefaultMaxLag.
	MaxLag time.Duration
	// Progress, unless nil, is called once all monitors run, and then each second.
	Progress func(Progress)
}

// run is the state that the samplers share.
type run struct {
	Options
	tally        *tally
	newCommands  arities
	scratch      *scratch // nil unless the new side is Sigrun
	reads        atomic.Int64
	stopSampling context.CancelFunc
}

// Run samples for o.Duration, and then needs up to o.MaxLag to settle the last mismatches. Differences are no error:
// see Report.Verdict. If the run fails or ctx ends after something was sampled, Run returns the report so far together
// with the error.
func Run(ctx context.Context, o Options) (*Report, error) {
	if err := o.complete(); err != nil {
		return nil, err
	}
	r := &run{Options: o, tally: newTally()}
	oldSide, err := r.describe(ctx, o.Old)
	if err != nil {
		return nil, err
	}
	newSide, err := r.describe(ctx, o.New)
	if err != nil {
		return nil, err
	}
	if err := r.prepareChecks(ctx, newSide.Version); err != nil {
		return nil, err
	}
	if r.scratch != nil {
		defer r.scratch.close()
	}

	err = r.sample(ctx)
	if err != nil && r.tally.progress().Sampled == 0 {
		return nil, err
	}
	return r.tally.report(oldSide, newSide), err
}

// complete checks the options and fills in their defaults.
func (o *Options) complete() error {
	if o.Selects == nil {
		o.Selects = func(int, string) bool { return true }
	}
	if o.NewDB == nil {
		o.NewDB = func(db int) int { return db }
	}
	if o.Progress == nil {
		o.Progress = func(Progress) {}
	}
	o.MaxLag = cmp.Or(o.MaxLag, DefaultMaxLag)

	served := new(hashslot.SlotSet)
	for _, node := range o.New {
		served = served.Union(node.Slots)
	}
	if served.Len() < hashslot.Slots {
		return fmt.Errorf("the new servers have only %s", deployment.DescribeSlots(served))
	}
	return nil
}

// conn returns a connection that the caller must close.
func (r *run) conn(node Node) *remote.Conn {
	return &remote.Conn{Endpoint: node.Endpoint, Timeout: r.Timeout, Name: "sigrun-shadow"}
}

// describe adds up the keys and the memory of one side.
func (r *run) describe(ctx context.Context, nodes []Node) (side Side, err error) {
	for _, node := range nodes {
		conn := r.conn(node)
		sections, err := conn.DoAll(ctx, remote.Command{"INFO"}, remote.Command{"INFO", "sigrun"})
		conn.Close()
		if err != nil {
			return Side{}, err
		}
		info := client.ParseInfo(sections[0].Text + sections[1].Text)
		side.Addresses = append(side.Addresses, node.Addr)
		side.Version = info.Product()
		side.Keys += info.Keys()
		side.Memory += info.Int("used_memory")
		side.ColdBytes += info.ColdBytes()
	}
	return side, nil
}

// sample runs a sampler for each old node. The failure of one ends the others.
func (r *run) sample(ctx context.Context) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	sampling, stop := context.WithTimeout(ctx, r.Duration)
	defer stop()
	r.stopSampling = stop

	var running sync.WaitGroup
	spawn := func(ctx context.Context, f func(context.Context) error) {
		running.Go(func() {
			if err := f(ctx); err != nil {
				fail(err)
			}
		})
	}
	for _, node := range r.Old {
		s := newSampler(r, node)
		defer s.close()
		if err := s.start(ctx); err != nil {
			fail(err)
			break
		}
		spawn(sampling, s.drain)
		spawn(ctx, s.work)
	}
	r.showProgress(ctx, running.Wait)
	return context.Cause(ctx)
}

// showProgress calls Progress each second until wait returns.
func (r *run) showProgress(ctx context.Context, wait func()) {
	done := make(chan struct{})
	go func() {
		wait()
		close(done)
	}()
	ticker := clock.NewTicker(time.Second)
	defer ticker.Stop()
	for {
		if ctx.Err() == nil {
			r.Progress(r.tally.progress())
		}
		select {
		case <-ticker.C:
		case <-done:
			return
		}
	}
}

// admitRead reports whether MaxReads allows one more read. The last one ends the sampling.
func (r *run) admitRead() bool {
	n := r.reads.Add(1)
	if n == r.MaxReads {
		r.stopSampling()
	}
	return r.MaxReads == 0 || n <= r.MaxReads
}
