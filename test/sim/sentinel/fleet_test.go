package sentinel

import (
	"fmt"
	"slices"
	"time"

	"sigrun/internal/repl"
	"sigrun/internal/repl/wire"
	"sigrun/internal/sentinel"
	"sigrun/internal/sentinel/conf"
	"sigrun/test/sim"
	"sigrun/test/sim/replication"
)

const (
	onePrimary    sim.Invariant = "an epoch has at most one primary"
	oneVote       sim.Invariant = "a Sentinel votes once per epoch"
	durableVote   sim.Invariant = "a vote is on disk before anybody hears of it"
	notOwnReplica sim.Invariant = "no server is told to follow itself"
	converges     sim.Invariant = "without faults, all agree on one primary"
	failsOver     sim.Invariant = "a majority replaces a lost primary in time"
	losesNothing  sim.Invariant = "a planned failover loses no acknowledged write"
	keepsPrimary  sim.Invariant = "if no replica can take over, a planned failover leaves the primary in service"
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
	setting              string // is turned off
	waitsForPrimary      bool   // a planned failover waits a minute for the primary
	operatorAsksForVotes bool   // a failover requested by an operator asks for votes
	withholdsVotes       bool   // no answer has a vote
	skipsElection        bool   // Sentinels do not wait for a majority
	forgetsVotes         bool   // a restart forgets the last vote
	votesUnsavedAtOnce   bool   // a vote that cannot be saved does not wait to be the last resort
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
	refusals map[*replication.Machine]string // as in replication.Fleet

	askedByOperator *watcher // to which defect.operatorAsksForVotes applies
	onEvent         func(s *watcher, event string)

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

// firstPrimary is where every fleet starts.
var firstPrimary = wire.Addr{Host: "10.0.0.1", Port: serverPort}

// newFleet starts a random fleet.
func newFleet(w *sim.World, d defect) *fleet {
	f := &fleet{
		w:         w,
		defect:    d,
		hosts:     map[string]*sim.Host{},
		pipes:     map[*sim.Conn]*pipe{},
		onEvent:   ignoreEvents,
		primaries: map[int64]string{},
		votes:     map[ballot]string{},
		unsaved:   map[ballot]bool{},
	}
	f.addServers(sim.Pick(w, 1, 2, 2, 3, 3, 3))
	f.addWatchers(sim.Pick(w, 3, 3, 5))
	for _, m := range f.machines {
		f.hosts[m.Name] = m.Host
		m.start()
		w.Advance(30 * time.Millisecond)
	}
	return f
}

func (f *fleet) addServers(count int) {
	w := f.w
	servers := replication.NewFleet(w)
	servers.StaleConfigs = true // Sentinels send CONFIG REWRITE
	f.refusals = map[*replication.Machine]string{}
	servers.Refusals = f.refusals
	// As behind NAT, replicas may announce another port. The first primary then has two addresses.
	announcedPort := sim.Pick(w, serverPort, serverPort, serverPort, serverPort+1)
	for i := range count {
		addr := repl.Addr{Host: fmt.Sprint("10.0.0.", i+1), Port: serverPort}
		s := &server{Machine: servers.Add(addr, serverSettings(w, announcedPort)), f: f}
		s.priority = sim.Pick(w, 100, 100, 50)
		s.UseAOF = true
		s.Sentinels = s
		if i > 0 {
			s.ReplicaOf = &f.servers[0].Addr
		}
		f.servers = append(f.servers, s)
		f.machines = append(f.machines, machine{s.Host, s.start})
	}
}

func (f *fleet) addWatchers(count int) {
	settings := conf.DefaultSettings()
	if o, found := conf.Find(settings.Options(), f.defect.setting); found {
		o.Set("no")
	}
	if f.defect.waitsForPrimary {
		settings.HandoverTimeout = millisOf(time.Minute)
	}
	policy := conf.Policy{
		Quorum:          int64(1 + f.w.Intn(count/2+1)),
		ParallelSyncs:   1,
		DownAfter:       millisOf(downAfter),
		FailoverTimeout: millisOf(failoverTimeout),
	}
	for i := range count {
		group := conf.Group{Name: "main", Primary: firstPrimary, Policy: policy}
		s := &watcher{Host: sim.NewHost(f.w, fmt.Sprint("10.0.1.", i+1)), f: f}
		s.file = conf.File{Settings: settings, ID: f.newID(), Groups: []conf.Group{group}}
		f.watchers = append(f.watchers, s)
		f.machines = append(f.machines, machine{s.Host, s.start})
	}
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
	if !primary.writable() {
		return nil
	}
	return primary
}

// seesAllWell reports whether a Sentinel has saved all instances, and sees nothing wrong with any.
func (s *watcher) seesAllWell() bool {
	saved := s.file.Groups[0]
	knowsAll := len(saved.Peers) >= len(s.f.watchers)-1 && len(saved.Replicas) >= len(s.f.servers)-1
	if inTilt, _, _ := s.node.Tilt(); inTilt || !knowsAll {
		return false
	}
	v := s.group().View()
	instances := slices.Concat(v.Replicas(), v.Peers(), []sentinel.Fields{v.Primary()})
	return !slices.ContainsFunc(instances, looksUnwell)
}

func looksUnwell(instance sentinel.Fields) bool {
	switch field(instance, "flags") {
	case "master":
		return field(instance, "role-reported") != "master"
	case "slave":
		return field(instance, "master-link-status") != "ok"
	case "sentinel", "sentinel,master_down":
		return false
	}
	return true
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
		if primary == nil {
			return false
		}
		strays := func(s *server) bool { return s != primary && (!s.Server.Replicates(primary.Server) || s.paused()) }
		worries := func(s *watcher) bool { return !s.seesAllWell() }
		return !slices.ContainsFunc(f.servers, strays) && !slices.ContainsFunc(f.watchers, worries)
	})
	f.w.Logf("=== settled on %s", primary.Name)
	return primary
}

// load writes for some time to the server that any Sentinel names. acknowledged gets the writes
// that it accepts.
func (f *fleet) load(span, pause time.Duration, acknowledged *[]replication.WriteID) {
	for at := time.Duration(0); at < span; at += pause {
		f.w.After(at, func() {
			if s := f.anyWatcher().primary(); s.writable() {
				*acknowledged = append(*acknowledged, s.Server.Write())
			}
		})
	}
}
