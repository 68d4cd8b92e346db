package main

import (
	"errors"
	"os"
	"path/filepath"

	"sigrun/bench/host"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// seed makes every run draw the same keys.
const seed = 20261123

// rig is what all cells share: the options, the two kinds of server, and where they run.
type rig struct {
	options
	contenders
	cores placement
	dir   string // holds the servers' folders

	inputs inputs

	cell *harness.Scope // ends with the cell that is being measured
	// These servers stay up for the cells that follow.
	warm  warmPair
	grown grownPairs

	restoreHost func() // brings back the kernel threads that were sent off the server's cores
}

func newRig(o options) (r *rig, err error) {
	r = &rig{options: o, restoreHost: func() {}}
	root, err := testkit.FindRoot()
	if err != nil {
		return nil, err
	}
	r.inputs = inputs(filepath.Join(root, ".cache", "bench-inputs"))
	if r.cores, err = placeCores(o); err != nil {
		return nil, err
	}
	// Builds run before this process confines itself to the generator's cores.
	if r.contenders, err = findContenders(o, root); err != nil {
		return nil, err
	}
	if err := host.PinSelf(r.cores.generator); err != nil {
		return nil, err
	}
	if r.dir, err = os.MkdirTemp("", "sigrun-bench-"); err != nil {
		return nil, err
	}
	if !r.cores.sharing() {
		r.restoreHost = host.SendReclaimers(r.cores.generator)
	}
	return r, nil
}

// close ends the servers and removes what they wrote.
func (r *rig) close() {
	r.warm.drop()
	r.grown.drop()
	r.restoreHost()
	_ = os.RemoveAll(r.dir) // a folder left in the temporary one hurts nobody
}

// try runs work, and then stops the servers that it has started. It returns what has made work fail.
func (r *rig) try(work func()) error {
	r.cell = harness.NewScope(r.dir)
	err := harness.Try(work)
	if err != nil { // a server may be gone, or hold half a data set
		r.warm.drop()
		r.grown.drop()
	}
	return errors.Join(err, r.cell.Close())
}

// measure runs a cell. A cell that does not work out is a finding, not the end of the run.
func (r *rig) measure(c *cell) (res result) {
	res.err = r.try(func() { res.outcome = c.run(r) })
	return res
}

// newScope returns a scope for servers that stop together, at the latest with the cell.
func (r *rig) newScope() *harness.Scope {
	scope := harness.NewScope(r.dir)
	r.cell.Cleanup(func() { must(scope.Close()) })
	return scope
}

// kind returns a contender on the server's cores, and kindOnAll one that may use all cores.
func (r *rig) kind(who int) harness.Kind      { return pinned(r.kinds[who], r.cores.server) }
func (r *rig) kindOnAll(who int) harness.Kind { return pinned(r.kinds[who], r.cores.all) }

// start starts a server with an empty folder, without save points and without AOF.
func (r *rig) start(k harness.Kind, settings ...string) *server {
	return k.Start(r.newScope(), settings...)
}

// each lets measure have a fresh server of each kind in turn, and returns the least figure of the rounds for each.
func (r *rig) each(rounds int, settings []string, measure func(who int, s *server) float64) outcome {
	return sample(rounds, func(who int) float64 {
		s := r.start(r.kind(who), settings...)
		defer stop(s)
		return measure(who, s)
	}).least()
}

// onFreshServers is each for a measurement that needs no settings.
func onFreshServers(measure func(*server, options) float64) runner {
	return func(r *rig) outcome {
		return r.each(r.rounds, nil, func(_ int, s *server) float64 { return measure(s, r.options) })
	}
}

// onAllCores lets both the servers and the generator use all cores. A server on one core starts no more threads, and
// so hides both what they cost and what they are good for.
func onAllCores(run runner) runner {
	return func(r *rig) outcome {
		defer r.cores.freeGenerator()()
		own := *r
		own.cores.server = r.cores.all
		return run(&own)
	}
}

// once lets several cells share a measurement. If it fails, they all do.
func once[T any](measure func(r *rig) T) func(r *rig) T {
	type attempt struct {
		result T
		err    error
	}
	attempts := map[string]attempt{} // by the rig's folder
	return func(r *rig) T {
		a, made := attempts[r.dir]
		if !made {
			a.err = harness.Try(func() { a.result = measure(r) })
			attempts[r.dir] = a
		}
		return checked(a.result, a.err)
	}
}

// lastingServers outlive the cell that has started them.
type lastingServers struct{ scope *harness.Scope }

func (l *lastingServers) startPair(r *rig) (pair [2]*server) {
	if l.scope == nil {
		l.scope = harness.NewScope(r.dir)
	}
	for who := range pair {
		pair[who] = r.kind(who).Start(l.scope)
	}
	return pair
}

func (l *lastingServers) stop() {
	if l.scope != nil {
		_ = l.scope.Close()
	}
}
