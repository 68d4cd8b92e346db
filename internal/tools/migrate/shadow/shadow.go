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
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/tools/shared/dataset"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/remote"
)

// Cost tells the user what a run costs the old servers. docs/internals/decisions.md has the measurements.
const Cost = "While this runs, each command costs OLD 1 to 2 µs more CPU, and about 3 µs for each KB of arguments. " +
	"That is 15 % more for plain GETs, and 70 % for pipelined ones. " +
	"The repeated reads take at most a fifth of OLD's time."

// DefaultMaxLag is the default of Options.MaxLag.
const DefaultMaxLag = 10 * time.Second

// Options describe a run.
type Options struct {
	// Old and New are the primaries. On the new side, one may also be a replica of the old one.
	Old, New     []*deployment.Primary
	NewIsCluster bool
	Selection    dataset.Selection

	Duration time.Duration // how long to sample; must be positive
	MaxReads int64         // ends the sampling after this many repeated reads; 0 for no limit
	// MaxLag is how long a write may take to reach a new server that is not a replica. 0 means DefaultMaxLag.
	MaxLag time.Duration
	// Progress is called once all monitors run, and then each second.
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
	o.MaxLag = cmp.Or(o.MaxLag, DefaultMaxLag)
	r := &run{Options: o, tally: newTally()}
	if err := r.prepareChecks(ctx); err != nil {
		return nil, err
	}
	if r.scratch != nil {
		defer r.scratch.close()
	}

	err := r.sample(ctx)
	if err != nil && r.tally.progress().Sampled == 0 {
		return nil, err
	}
	return r.tally.report(describeSide(o.Old), describeSide(o.New)), err
}

// connect returns a connection that the caller must close.
func connect(p *deployment.Primary) *remote.Conn {
	conn := p.Clone()
	conn.Name = remote.ToolPrefix + "shadow"
	return conn
}

// describeSide adds up the keys and the memory of one side.
func describeSide(primaries []*deployment.Primary) (side Side) {
	for _, p := range primaries {
		side.Addresses = append(side.Addresses, p.Addr)
		side.Version = p.Info.Product()
		side.Keys += p.Info.Keys()
		side.Memory += p.Info.Int("used_memory")
		side.ColdBytes += p.Info.ColdBytes()
	}
	return side
}

// sample runs a sampler for each old node. The failure of one ends the others.
func (r *run) sample(ctx context.Context) error {
	sampling, stop := context.WithTimeout(ctx, r.Duration)
	defer stop()
	r.stopSampling = stop

	var tasks []func(context.Context) error
	for _, p := range r.Old {
		s := newSampler(r, p)
		defer s.close()
		if err := s.start(ctx); err != nil {
			return err
		}
		tasks = append(tasks, s.work, func(context.Context) error { return s.drain(sampling) })
	}
	done := make(chan error)
	go func() {
		done <- deployment.Each(ctx, tasks, func(ctx context.Context, _ int, task func(context.Context) error) error {
			context.AfterFunc(ctx, stop)
			return task(ctx)
		})
	}()
	ticker := clock.NewTicker(time.Second)
	defer ticker.Stop()
	for {
		r.Progress(r.tally.progress())
		select {
		case <-ticker.C:
		case err := <-done:
			return err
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
