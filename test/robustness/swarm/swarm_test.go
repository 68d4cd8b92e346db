package swarm

import (
	"cmp"
	"crypto/tls"
	"flag"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

var (
	seedFlag     = flag.Uint64("seed", 0, "run only this seed, or with -duration begin at it")
	durationFlag = flag.Duration("duration", 0, "run consecutive seeds for so long")
	withFlag     = flag.String("with", "", "with -duration, run only plans with these rows, separated by commas")
	withoutFlag  = flag.String("without", "", "leave out these features, applications and events, separated by commas")
)

// sample is a few short plans that together use every row of the tables.
var sample = []uint64{1985, 391, 1257, 2218, 2469, 20, 1010}

func TestSwarm(t *testing.T) {
	duration := *durationFlag
	if testkit.Exhaustive() && *seedFlag == 0 {
		duration = cmp.Or(duration, time.Hour)
	}
	switch {
	case duration > 0:
		seed := cmp.Or(*seedFlag, 1+rng.NewRandom().Uint64n(1e9))
		for began := time.Now(); time.Since(began) < duration; seed++ {
			if newPlan(seed).hasRows(*withFlag) {
				runSeeds(t, seed)
			}
		}
	case *seedFlag != 0:
		runSeeds(t, *seedFlag)
	default:
		runSeeds(t, sample...)
	}
}

func runSeeds(t *testing.T, seeds ...uint64) {
	for _, seed := range seeds {
		p := newPlan(seed, strings.Split(*withoutFlag, ",")...)
		t.Run(fmt.Sprint(p.setup.name, "-", seed), p.execute)
	}
}

// run is the execution of a plan.
type run struct {
	*plan
	t *testing.T

	// Only the test's goroutine uses these fields.
	servers
	common     harness.Kind
	choices    *rng.Source // for the details of events
	maxMemory  string      // the current setting
	teamLimits string      // database-maxmemory, once the run has changed it
	clients    []*client

	addrs      []string    // each server's address for applications
	localAddrs []string    // each server's address without TLS or relaying
	tls        *tls.Config // nil without TLS

	// inRound is held for reading during each round of a client, and hoarding during each of the hoarder.
	inRound, hoarding sync.RWMutex
	// replacedPasswords counts the generations of logins that all servers have revoked.
	replacedPasswords atomic.Int64
	// admissions has a key for each request that the rate limiter has counted.
	admissions sync.Map
	// isFull says that the hoarder has reached the limit on data.
	isFull atomic.Bool
}

func (p *plan) execute(t *testing.T) {
	t.Logf("-seed %d: %s", p.seed, strings.Join(p.names(), ", "))
	r := &run{plan: p, t: t, choices: p.random("events"), maxMemory: p.usualMemory()}
	r.startServers()
	r.startClients()
	r.awaitEvidence()
	r.awaitProgress()
	for _, e := range p.events {
		t.Log(time.Now().Format(time.StampMilli), e.name)
		e.happen(r)
		r.settle()
		r.awaitProgress()
	}
	t.Log(time.Now().Format(time.StampMilli), "comparison of all copies")
	if p.has("container") {
		r.startAllAgain()
	} else {
		r.whilePaused(r.compareAllCopies)
	}
	r.awaitProgress()
}

func (r *run) startServers() {
	r.common = r.commonKind()
	var kinds []harness.Kind
	for range r.setup.shards * r.setup.copies {
		kinds = append(kinds, r.newKind())
	}
	r.servers = r.setup.start(r.t, kinds)
	r.settle()
	for _, n := range r.nodes() {
		r.addrs = append(r.addrs, net.JoinHostPort(n.Host, clientPort(n)))
		r.localAddrs = append(r.localAddrs, n.Addr)
	}
	if r.has("index") {
		r.primary(0).Run(createIndex)
	}
	if r.has("container") {
		r.primary(0).Run(createHoardIndex)
	}
	if r.has("users") {
		r.replacePasswords()
	}
}

func (r *run) startClients() {
	var running sync.WaitGroup
	r.t.Cleanup(running.Wait)
	for _, a := range r.applications {
		for i, work := range a.clients {
			c := &client{run: r, application: a.name, random: r.random(fmt.Sprint(a.name, i))}
			r.clients = append(r.clients, c)
			running.Go(func() { c.keepRunning(work) })
		}
	}
}

// awaitProgress waits until each client has completed some more rounds. It ends the run if an invariant is broken.
func (r *run) awaitProgress() {
	const rounds = 5
	for _, c := range r.clients {
		c.rounds.Store(0)
	}
	for _, c := range r.clients {
		isDone := func() bool { return c.rounds.Load() >= rounds || r.t.Failed() }
		harness.Await(r.t, "progress of "+c.application, isDone)
	}
	if r.t.Failed() {
		r.t.FailNow()
	}
}

// pause stops the applications. The hoarder is last, because the others may need it to make room for their rounds.
func (r *run) pause() (resume func()) {
	r.inRound.Lock()
	r.hoarding.Lock()
	return func() {
		r.hoarding.Unlock()
		r.inRound.Unlock()
	}
}

func (r *run) primary(shard int) *harness.Node { return r.copiesOf(shard)[0] }

func (r *run) nodes() (all []*harness.Node) {
	for shard := range r.setup.shards {
		all = append(all, r.copiesOf(shard)...)
	}
	return all
}

// configure changes a setting or a user on all servers. Groups spread the change by themselves.
func (r *run) configure(format string, args ...any) {
	r.configureWith(strings.Fields(fmt.Sprintf(format, args...))...)
}

func (r *run) configureWith(args ...string) {
	nodes := r.nodes()
	if r.setup.quorum {
		nodes = nodes[:1]
	}
	for _, n := range nodes {
		n.Do(args...)
	}
}
