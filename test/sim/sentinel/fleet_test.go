package sentinel

import (
	"fmt"
	"slices"
	"time"

	"sigrun/internal/repl/wire"
	"sigrun/internal/sentinel"
	"sigrun/internal/sentinel/conf"
	"sigrun/test/sim"
)

const (
	onePrimary    sim.Invariant = "an epoch has at most one primary"
	oneVote       sim.Invariant = "a Sentinel votes once per epoch"
	durableVote   sim.Invariant = "a vote is on disk before anybody hears of it"
	notOwnReplica sim.Invariant = "no server is told to follow itself"
	converges     sim.Invariant = "without faults, all agree on one primary"
	failsOver     sim.Invariant = "a majority replaces a lost primary in time"
	losesNothing  sim.Invariant = "a planned failover loses no acknowledged write"
	goesOn        sim.Invariant = "a planned failover does not wait for a primary that does not cooperate"
	neverDelays   sim.Invariant = "an operator's failover does not delay an automatic one"
	demotesAtOnce sim.Invariant = "an old primary that returns is demoted within two seconds"
	keepsData     sim.Invariant = "a primary that restarts empty is replaced"
)

const (
	serverPort   = 6379
	sentinelPort = 26379

	downAfter       = 2 * time.Second
	failoverTimeout = 4 * time.Second
	tiltPeriod      = 3 * time.Second
)

// defect is what a control breaks.
type defect struct {
	setting string // is turned off
	patient bool   // a planned failover waits a minute for the primary
	beg     bool   // it asks for votes
	abstain bool   // no answer has a vote
	usurp   bool   // Sentinels do not wait for a majority
	amnesia bool   // a restart forgets the last vote
	hasty   bool   // a vote that cannot be saved does not wait to be the last resort
}

type ballot struct {
	voter *watcher
	epoch int64
}

type fleet struct {
	w        *sim.World
	defect   defect
	servers  []*server
	watchers []*watcher
	machines []machine
	hosts    map[string]*sim.Host
	pipes    map[*sim.Conn]*pipe

	announcedPort int // by replicas; every port of a host leads to its process
	lastWrite     int
	beggar        *watcher // to which defect.beg applies
	onEvent       func(s *watcher, event string)

	primaries map[int64]string
	votes     map[ballot]string
	unsaved   map[ballot]bool // votes that were given as the last resort, and that a restart forgets
}

// machine is a server or a Sentinel, as faults see it.
type machine struct {
	*sim.Host
	start func()
}

func ignoreEvents(*watcher, string) {}

func newFleet(w *sim.World, d defect) *fleet {
	f := &fleet{w: w, defect: d, hosts: map[string]*sim.Host{}, pipes: map[*sim.Conn]*pipe{}, onEvent: ignoreEvents,
		announcedPort: sim.Pick(w, serverPort, serverPort, serverPort, serverPort+1), primaries: map[int64]string{}, votes: map[ballot]string{}}
	f.unsaved = map[ballot]bool{}
	first := wire.Addr{Host: "10.0.0.1", Port: serverPort}
	for i := range sim.Pick(w, 1, 2, 2, 3, 3, 3) {
		s := &server{Host: sim.NewHost(w, fmt.Sprint("10.0.0.", i+1)), f: f, priority: sim.Pick(w, 100, 100, 50)}
		if i > 0 {
			s.configured = first
		}
		f.servers, f.machines = append(f.servers, s), append(f.machines, machine{s.Host, s.start})
	}
	count, settings := sim.Pick(w, 3, 3, 5), conf.DefaultSettings()
	if o, found := conf.Find(settings.Options(), d.setting); found {
		o.Set("no")
	}
	if d.patient {
		settings.HandoverTimeout = millisOf(time.Minute)
	}
	policy := conf.Policy{Quorum: int64(1 + w.Intn(count/2+1)), ParallelSyncs: 1,
		DownAfter: millisOf(downAfter), FailoverTimeout: millisOf(failoverTimeout)}
	for i := range count {
		s := &watcher{Host: sim.NewHost(w, fmt.Sprint("10.0.1.", i+1)), f: f,
			file: conf.File{Settings: settings, ID: f.newID(), Groups: []conf.Group{{Name: "main", Primary: first, Policy: policy}}}}
		f.watchers, f.machines = append(f.watchers, s), append(f.machines, machine{s.Host, s.start})
	}
	for _, m := range f.machines {
		f.hosts[m.Name] = m.Host
		m.start()
		w.Advance(30 * time.Millisecond)
	}
	return f
}

func millisOf(d time.Duration) conf.Millis { return conf.Millis(d.Milliseconds()) }

func (f *fleet) newID() string { return fmt.Sprintf("%016x", f.w.Rand.Uint64()) }

func (f *fleet) server(host string) *server {
	return f.servers[slices.IndexFunc(f.servers, func(s *server) bool { return s.Name == host })]
}

func (f *fleet) checkPrimary(at wire.Addr, epoch int64) {
	if known, ok := f.primaries[epoch]; !ok {
		f.primaries[epoch] = at.Host
	} else if known != at.Host && !f.hasUnsavedVote(epoch) {
		f.w.Failf(onePrimary, "epoch %d has %s and %s", epoch, known, at.Host)
	}
}

func (f *fleet) hasUnsavedVote(epoch int64) bool {
	return slices.ContainsFunc(f.watchers, func(s *watcher) bool { return f.unsaved[ballot{s, epoch}] })
}

// checkVote sees each vote that leaves a Sentinel, also the one for itself.
func (f *fleet) checkVote(voter *watcher, v sentinel.Vote) {
	if v.Leader == sentinel.Nobody || v.Epoch == 0 {
		return
	}
	b := ballot{voter, v.Epoch}
	if known, ok := f.votes[b]; ok && known != v.Leader && !f.unsaved[b] {
		f.w.Failf(oneVote, "%s votes for %s and for %v", voter.Name, known, v)
	}
	f.votes[b] = v.Leader
	if voter.file.Groups[0].VoteEpoch < v.Epoch {
		if v.Epoch > voter.unsavable {
			f.w.Failf(durableVote, "%s tells of %v", voter.Name, v)
		}
		f.unsaved[b] = true
	}
	f.onEvent(voter, "told a vote")
}

// await lets time pass until cond holds.
func (f *fleet) await(what sim.Invariant, limit time.Duration, cond func() bool) {
	for end := f.w.Now() + limit; !cond(); f.w.Advance(100 * time.Millisecond) {
		if f.w.Now() > end {
			f.w.Failf(what, "not within %v", limit)
		}
	}
}

// agreed returns the primary that all running Sentinels name, if it takes writes.
func (f *fleet) agreed() (primary *server) {
	for _, s := range f.watchers {
		if !s.Up() {
			continue
		}
		if primary != nil && primary != s.primary() {
			return nil
		}
		primary = s.primary()
	}
	if !primary.Running() || !primary.isPrimary() || primary.paused() {
		return nil
	}
	return primary
}

// calm reports whether a Sentinel has saved all instances, and sees nothing wrong with any.
func (s *watcher) calm() bool {
	saved, v := s.file.Groups[0], s.group().View()
	if tilted, _, _ := s.node.Tilt(); tilted || len(saved.Peers) < len(s.f.watchers)-1 || len(saved.Replicas) < len(s.f.servers)-1 {
		return false
	}
	return !slices.ContainsFunc(append(append(v.Replicas(), v.Primary()), v.Peers()...), func(f sentinel.Fields) bool {
		field := func(name string) string { return f[slices.Index(f, name)+1] }
		switch field("flags") {
		case "master":
			return field("role-reported") != "master"
		case "slave":
			return field("master-link-status") != "ok"
		}
		return field("flags") != "sentinel" && field("flags") != "sentinel,master_down"
	})
}

// settle restarts what is down, and waits for one primary that all other servers follow.
func (f *fleet) settle() (primary *server) {
	for _, m := range f.machines {
		if !m.Up() {
			m.start()
		}
	}
	f.await(converges, time.Minute, func() bool {
		primary = f.agreed()
		strays := func(s *server) bool {
			return s != primary && (s.follows.Host != primary.Name || s.history != primary.history || !s.linkUp || s.paused())
		}
		return primary != nil && !slices.ContainsFunc(f.servers, strays) && !slices.ContainsFunc(f.watchers, func(s *watcher) bool { return !s.calm() })
	})
	f.w.Logf("=== settled on %s", primary.Name)
	return primary
}

// load writes for some time to the server that any Sentinel names. acknowledged gets the writes
// that it accepts.
func (f *fleet) load(span, pause time.Duration, acknowledged *[]int) {
	for at := time.Duration(0); at < span; at += pause {
		f.w.After(at, func() {
			if s := sim.Pick(f.w, f.watchers...).primary(); s.Running() && s.isPrimary() && !s.paused() {
				f.lastWrite++
				s.write(f.lastWrite)
				*acknowledged = append(*acknowledged, f.lastWrite)
			}
		})
	}
}
