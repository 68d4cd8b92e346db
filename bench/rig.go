package main

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"sigrun/bench/host"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// options say how much to measure, and with which programs and cores.
type options struct {
	rounds int     // per server
	scale  float64 // multiplies the numbers of operations, and of keys in the cells of memory and latency
	keys   int64   // in the cells of speed

	peer, ours               string // the servers' programs; installed or built if empty
	serverCores, clientCores string // lists such as "0,2"; chosen by the rig if empty
}

// scaled is n times -scale, at least 1.
func (o options) scaled(n int64) int64 { return max(1, int64(float64(n)*o.scale)) }

// shortened is how long a load of some seconds runs. It shrinks below -scale 0.1.
func (o options) shortened(d time.Duration) time.Duration {
	return time.Duration(min(1, 10*o.scale) * float64(d))
}

// settling is how long a wait for the server to come to rest takes. It shrinks only below -scale 0.01, where the
// figures mean nothing anyway.
func (o options) settling(d time.Duration) time.Duration {
	return time.Duration(min(1, 100*o.scale) * float64(d))
}

// meaningful reports whether the loads are large enough for the servers to behave as they do at full scale.
func (o options) meaningful() bool { return o.scale >= 0.1 }

// rig is what all cells share: the options, the two kinds of server, and where they run.
type rig struct {
	options
	contenders
	cores placement
	dir   string // holds the servers' folders

	inputs inputs

	cell *harness.Scope // ends with the cell that is being measured
	// These servers stay up for the cells that follow.
	warm  lasting
	grown lasting

	restoreHost func() // brings back the kernel threads that were sent off the server's cores
}

// newRig builds or finds the servers, and pins this process to the generator's cores. The caller closes the rig.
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

// withoutPeer returns a rig for tests, in which Sigrun plays both parts and nothing is pinned. It ends with t.
func withoutPeer(t testing.TB, o options) *rig {
	allowed, err := host.AllowedCores()
	testkit.NoError(t, err)
	r := &rig{options: o, dir: t.TempDir(), inputs: inputs(t.TempDir()), restoreHost: func() {}}
	r.cores = placement{server: allowed, generator: allowed, all: allowed}
	for who, name := range contenderNames {
		r.kinds[who] = newKind(name, harness.Sigrun.Command(t)...)
	}
	t.Cleanup(r.close)
	return r
}

// close ends the servers and removes what they wrote.
func (r *rig) close() {
	r.warm.drop()
	r.grown.drop()
	r.cleanUp()
}

// cleanUp undoes the changes to the host, and removes the servers' files. Any goroutine may call it.
func (r *rig) cleanUp() {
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

// newScope returns a scope for servers that stop together, at the latest with the cell.
func (r *rig) newScope() *harness.Scope {
	scope := harness.NewScope(r.dir)
	r.cell.Cleanup(func() { harness.Must(scope.Close()) })
	return scope
}

// kind returns a contender on the server's cores.
func (r *rig) kind(who int) harness.Kind { return pinned(r.kinds[who], r.cores.server) }

// kindOnAll returns a contender that may use all cores.
func (r *rig) kindOnAll(who int) harness.Kind { return pinned(r.kinds[who], r.cores.all) }

// start starts a server with an empty folder, without save points and without AOF.
func (r *rig) start(k harness.Kind, settings ...string) *harness.Node {
	return k.Start(r.newScope(), settings...)
}

// each lets measure have a fresh server of each kind in turn, and returns the least figure of the rounds for each.
func (r *rig) each(rounds int, settings []string, measure func(who int, s *harness.Node) float64) outcome {
	return sample(rounds, func(who int) float64 {
		s := r.start(r.kind(who), settings...)
		defer stop(s)
		return measure(who, s)
	}).least()
}

// onFreshServers is each for a measurement that needs no settings.
func onFreshServers(measure func(*harness.Node, options) float64) runner {
	return func(r *rig) outcome {
		return r.each(r.rounds, nil, func(_ int, s *harness.Node) float64 { return measure(s, r.options) })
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

// lasting is pairs of servers that outlive the cell that has started them.
type lasting struct {
	scope *harness.Scope
	pairs [][2]*harness.Node
	sets  []string // the names of the data sets that they hold
}

// startPair adds an empty server of each kind.
func (l *lasting) startPair(r *rig) {
	if l.scope == nil {
		l.scope = harness.NewScope(r.dir)
	}
	l.pairs = append(l.pairs, [2]*harness.Node{r.kind(peer).Start(l.scope), r.kind(ours).Start(l.scope)})
}

// drop stops all the servers.
func (l *lasting) drop() {
	if l.scope != nil {
		_ = l.scope.Close()
	}
	*l = lasting{}
}
