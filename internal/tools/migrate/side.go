package migrate

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/definitions"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/remote"
)

// side is the source or the target, with its servers as they were last found.
type side struct {
	Side
	job  *job
	role string // "source" or "target"

	found     *deployment.Deployment // nil if the side is one node of a cluster
	primaries []*server              // as in found
	known     map[string]bool        // the addresses of all servers that a failover could ever have promoted
	// changes has the settings that are to be restored, by client.Info.Identity. It includes former primaries.
	changes map[string]*settingChanges

	mustSave     bool // the servers have a role or a fence that belongs in their config files
	mayHaveSaved bool // somebody else may have saved a temporary state there, as a Sentinel does in each failover
}

func newSide(j *job, role string, seed Side) *side {
	return &side{
		Side: seed, job: j, role: role, mayHaveSaved: seed.Sentinel != "",
		known: map[string]bool{}, changes: map[string]*settingChanges{},
	}
}

// name returns the address that stands for the side in messages.
func (s *side) name() string {
	switch {
	case s.Sentinel == "":
		return s.Addr
	case s.found == nil:
		return fmt.Sprintf("%q of the Sentinel %s", s.Sentinel, s.Addr)
	}
	return fmt.Sprintf("%s (%q of the Sentinel %s)", s.found.Primaries[0].Addr, s.Sentinel, s.Addr)
}

// server is a primary of a side.
type server struct {
	*remote.Conn
	*serverFacts // only info is set until collectFacts
	slots        *hashslot.SlotSet
	search       *definitions.Reader
	changes      *settingChanges
}

// find finds the side's primaries, for the first time or again.
func (s *side) find(ctx context.Context) error {
	var found *deployment.Deployment
	var err error
	if s.found == nil {
		found, err = deployment.Find(ctx, s.Seed)
	} else {
		found, err = s.found.FindAgain(ctx)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", s.role, err)
	}

	s.close()
	s.found, s.primaries = found, nil
	for _, p := range found.Primaries {
		s.add(p)
	}
	for _, endpoint := range s.endpoints() {
		s.known[endpoint.Addr] = true
	}
	return nil
}

// failoverTimeouts is how many times Options.Timeout a side may stay without a primary. By default, Sentinel suspects a
// server only after 30 seconds.
const failoverTimeouts = 4

// awaitPrimaries finds the side's primaries again, and waits for the end of a failover.
func (s *side) awaitPrimaries(ctx context.Context) error {
	deadline := clock.Real.Mono().Add(failoverTimeouts * s.job.options.Timeout)
	isNotReady := func(f *serverFacts) bool { return f.info.IsReplica() || f.info["loading"] == "1" }
	return remote.Poll(ctx, func() (bool, error) {
		err := s.find(ctx)
		if err == nil && s.any(isNotReady) {
			err = fmt.Errorf("the %s is a replica, or is loading", s.role)
		}
		if err == nil {
			err = s.collectFacts(ctx)
		}
		if err != nil && clock.Real.Mono() > deadline {
			return false, fmt.Errorf("no failover has happened in time: %w", err)
		}
		return err == nil, nil
	})
}

// add adds a primary.
func (s *side) add(p *deployment.Primary) {
	conn := p.Conn
	search := &definitions.Reader{Conn: conn}
	if !s.job.options.accepts(definitions.Details) {
		search.BeforeSnapshot = func() {
			s.job.say(Verifying, "Reading the search definitions from a snapshot of %s.", conn.Addr)
		}
	}

	id := cmp.Or(p.Info.Identity(), conn.Addr)
	if s.changes[id] == nil {
		s.changes[id] = newSettingChanges(conn, s.job.stateFile("settings", id))
	}
	s.changes[id].conn = conn // a group may have another leader now
	s.primaries = append(s.primaries, &server{conn, &serverFacts{info: p.Info}, p.Slots, search, s.changes[id]})
}

func (s *side) close() {
	for _, c := range s.changes {
		c.conn.Close()
	}
}

// leaders returns the endpoints of the primaries.
func (s *side) leaders() (all []client.Endpoint) {
	for _, p := range s.primaries {
		all = append(all, p.Endpoint)
	}
	return all
}

// endpoints returns the primaries, and the replicas that a failover could promote.
func (s *side) endpoints() []client.Endpoint {
	return append(s.leaders(), cmp.Or(s.found, &deployment.Deployment{}).Standbys...)
}

// collectFacts asks each primary all that the checks need to know.
func (s *side) collectFacts(ctx context.Context) error {
	return deployment.Each(ctx, s.primaries, func(ctx context.Context, _ int, p *server) error {
		facts, err := collectFacts(ctx, p.Conn)
		if err == nil {
			p.serverFacts = facts
		}
		return err
	})
}

// recheck returns deployment.ErrChanged if a slot has left its primary since find.
func (s *side) recheck(ctx context.Context) error {
	now, err := s.found.Recheck(ctx)
	if err != nil {
		return fmt.Errorf("%s: %w", s.role, err)
	}
	s.found = now
	return nil
}

// any reports whether a condition holds for one of the primaries.
func (s *side) any(condition func(*serverFacts) bool) bool {
	return slices.ContainsFunc(s.primaries, func(p *server) bool { return condition(p.serverFacts) })
}

// sum adds up a number over the primaries.
func (s *side) sum(number func(client.Info) int64) (total int64) {
	for _, p := range s.primaries {
		total += number(p.info)
	}
	return total
}

// inParallel is deployment.Each for calls that a failure of another must not cancel.
func inParallel[T any](items []T, f func(T) error) error {
	return deployment.Each(context.Background(), items, func(_ context.Context, _ int, item T) error { return f(item) })
}
