// Package rig runs the two servers that the benchmarks compare. It builds and starts them, pins them to cores, lets
// them take turns, and reads their CPU time and memory.
//
// A function that returns no error ends the cell when it fails, much as t.Fatal ends a test. Call it under [Rig.Try].
package rig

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

// Options say how much to measure, and with which programs and cores.
type Options struct {
	Rounds int     // per server
	Scale  float64 // multiplies the numbers of operations, and of keys in the cells of memory and latency
	Keys   int64   // in the cells of speed
	Traces string  // the folder with the traces for the cells of hits; may be empty

	Records string // a file to use instead of the output of `apt-cache dumpavail`; may be empty

	Suites string // the folder with the workloads for the cells of breadth; may be empty
	Only   string // a regular expression that chooses among those workloads

	Peer, Ours               string // the servers' programs; installed or built if empty
	Previous                 string // an earlier build of ours; may be empty
	ServerCores, ClientCores string // lists such as "0,2"; chosen by the rig if empty
}

// Scaled is n times -scale, at least 1.
func (o Options) Scaled(n int64) int64 { return max(1, int64(float64(n)*o.Scale)) }

// Shortened is how long a load of some seconds runs. It shrinks below -scale 0.1.
func (o Options) Shortened(d time.Duration) time.Duration {
	return time.Duration(min(1, 10*o.Scale) * float64(d))
}

// Settling is how long a wait for the server to come to rest takes. It shrinks only below -scale 0.01, where the
// figures mean nothing anyway.
func (o Options) Settling(d time.Duration) time.Duration {
	return time.Duration(min(1, 100*o.Scale) * float64(d))
}

// Meaningful reports whether the loads are large enough for the servers to behave as they do at full scale.
func (o Options) Meaningful() bool { return o.Scale >= 0.1 }

// Rig is what all cells share: the options, the two kinds of server, and where they run.
type Rig struct {
	Options
	contenders
	Cores Placement
	dir   string // holds the servers' folders

	Inputs Inputs

	Scope *harness.Scope // ends with the cell that is being measured
	// These servers stay up for the cells that follow.
	Warm  Lasting
	Grown Lasting

	restoreHost func() // brings back the kernel threads that were sent off the server's cores
}

// New builds or finds the servers, and pins this process to the generator's cores. The caller closes the rig.
func New(o Options) (r *Rig, err error) {
	r = &Rig{Options: o, restoreHost: func() {}}
	root, err := testkit.FindRoot()
	if err != nil {
		return nil, err
	}
	r.Inputs = Inputs(filepath.Join(root, ".cache", "bench-inputs"))
	if r.Cores, err = placeCores(o); err != nil {
		return nil, err
	}
	// Builds run before this process confines itself to the generator's cores.
	if r.contenders, err = findContenders(o, root); err != nil {
		return nil, err
	}
	if err := host.PinSelf(r.Cores.Generator); err != nil {
		return nil, err
	}
	if r.dir, err = os.MkdirTemp("", "sigrun-bench-"); err != nil {
		return nil, err
	}
	if !r.Cores.Sharing() {
		r.restoreHost = host.SendReclaimers(r.Cores.Generator)
	}
	return r, nil
}

// WithoutPeer returns a rig for tests, in which Sigrun plays both parts and nothing is pinned. It ends with t.
func WithoutPeer(t testing.TB, o Options) *Rig {
	allowed, err := host.AllowedCores()
	testkit.NoError(t, err)
	r := &Rig{Options: o, dir: t.TempDir(), Inputs: Inputs(t.TempDir()), restoreHost: func() {}}
	r.Cores = Placement{Server: allowed, Generator: allowed, All: allowed}
	for who, name := range ContenderNames {
		r.Kinds[who] = NewKind(name, harness.Sigrun.Command(t)...)
	}
	t.Cleanup(r.Close)
	return r
}

// Close ends the servers and removes what they wrote.
func (r *Rig) Close() {
	r.Warm.Drop()
	r.Grown.Drop()
	r.CleanUp()
}

// CleanUp undoes the changes to the host, and removes the servers' files. Any goroutine may call it.
func (r *Rig) CleanUp() {
	r.restoreHost()
	_ = os.RemoveAll(r.dir) // a folder left in the temporary one hurts nobody
}

// Try runs work, and then stops the servers that it has started. It returns what has made work fail.
func (r *Rig) Try(work func()) error {
	r.Scope = harness.NewScope(r.dir)
	err := harness.Try(work)
	if err != nil { // a server may be gone, or hold half a data set
		r.Warm.Drop()
		r.Grown.Drop()
	}
	return errors.Join(err, r.Scope.Close())
}

// NewScope returns a scope for servers that stop together, at the latest with the cell.
func (r *Rig) NewScope() *harness.Scope {
	scope := harness.NewScope(r.dir)
	r.Scope.Cleanup(func() { harness.Must(scope.Close()) })
	return scope
}

// Kind returns a contender on the server's cores.
func (r *Rig) Kind(who int) harness.Kind { return Pinned(r.Kinds[who], r.Cores.Server) }

// KindOnAll returns a contender that may use all cores.
func (r *Rig) KindOnAll(who int) harness.Kind { return Pinned(r.Kinds[who], r.Cores.All) }

// Start starts a server with an empty folder, without save points and without AOF.
func (r *Rig) Start(k harness.Kind, settings ...string) *harness.Node {
	return k.Start(r.NewScope(), settings...)
}

// Each lets measure have a fresh server of each kind in turn, and returns the least figure of the rounds for each.
func (r *Rig) Each(rounds int, settings []string, measure func(who int, s *harness.Node) float64) Outcome {
	return Sample(rounds, func(who int) float64 {
		s := r.Start(r.Kind(who), settings...)
		defer Stop(s)
		return measure(who, s)
	}).Least()
}

// OnFreshServers is each for a measurement that needs no settings.
func OnFreshServers(measure func(*harness.Node, Options) float64) Runner {
	return func(r *Rig) Outcome {
		return r.Each(r.Rounds, nil, func(_ int, s *harness.Node) float64 { return measure(s, r.Options) })
	}
}

// OnAllCores lets both the servers and the generator use all cores. A server on one core starts no more threads, and
// so hides both what they cost and what they are good for.
func OnAllCores(run Runner) Runner {
	return func(r *Rig) Outcome {
		defer r.Cores.FreeGenerator()()
		own := *r
		own.Cores.Server = r.Cores.All
		return run(&own)
	}
}

// Once lets several cells share a measurement. If it fails, they all do.
func Once[T any](measure func(r *Rig) T) func(r *Rig) T {
	type attempt struct {
		result T
		err    error
	}
	attempts := map[string]attempt{} // by the rig's folder
	return func(r *Rig) T {
		a, made := attempts[r.dir]
		if !made {
			a.err = harness.Try(func() { a.result = measure(r) })
			attempts[r.dir] = a
		}
		return Checked(a.result, a.err)
	}
}

// Lasting is pairs of servers that outlive the cell that has started them.
type Lasting struct {
	scope *harness.Scope
	Pairs [][2]*harness.Node
	Sets  []string // the names of the data sets that they hold
}

// StartPair adds an empty server of each kind.
func (l *Lasting) StartPair(r *Rig) {
	if l.scope == nil {
		l.scope = harness.NewScope(r.dir)
	}
	l.Pairs = append(l.Pairs, [2]*harness.Node{r.Kind(Peer).Start(l.scope), r.Kind(Ours).Start(l.scope)})
}

// Drop stops all the servers.
func (l *Lasting) Drop() {
	if l.scope != nil {
		_ = l.scope.Close()
	}
	*l = Lasting{}
}
