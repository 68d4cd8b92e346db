package devservers

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/shared/report"
)

const (
	watchInterval = 200 * time.Millisecond
	// answerTimeout keeps a member that the user has frozen from hiding what the others do.
	answerTimeout = time.Second
)

// supervisor tells the user what happens in a group, and starts members again that have ended.
type supervisor struct {
	*group
	processes *processes
	out       report.Printer
	nodes     []*node

	down   map[*node]clock.Mono // when each member starts again
	leader int                  // the leader's PID, or 0
	wasOK  bool
}

func (q *quorumPlan) run(ctx context.Context, p *processes, out report.Printer) error {
	groups := q.groups()
	supervisors, err := q.start(ctx, groups, p, out)
	if err != nil {
		return err
	}
	for _, s := range supervisors {
		defer s.forgetLeader()
		if err := s.noteLeader(s.findLeader()); err != nil {
			return err
		}
		s.listMembers()
	}
	joined := make(chan error, 1)
	if q.shards == 0 {
		out.Say("The group is ok. Each member's port leads to the leader. %s",
			whatToTry("cli", q.ports[1].client, groups[0].path(leaderFile)))
	} else {
		p.running.Go(func() { joined <- q.join(ctx, groups, out) }) // members are restarted meanwhile
	}

	ticker := clock.NewTicker(watchInterval)
	defer ticker.Stop()
	for err == nil {
		select {
		case err = <-joined:
		case n := <-p.ended:
			i := slices.IndexFunc(supervisors, func(s *supervisor) bool { return slices.Contains(s.nodes, n) })
			if err = ctx.Err(); err == nil {
				supervisors[i].noteEnd(n)
			}
		case <-ticker.C:
			for _, s := range supervisors {
				err = errors.Join(err, s.watch(ctx))
			}
		}
	}
	return err
}

// start returns when all groups are ok.
func (q *quorumPlan) start(
	ctx context.Context, groups []*group, p *processes, out report.Printer,
) ([]*supervisor, error) {
	secret, err := groups[0].keep(secretFile, rng.Hex(secretLength))
	if err != nil {
		return nil, err
	}
	var supervisors []*supervisor
	var all []*node
	for _, g := range groups {
		nodes, err := g.members(secret)
		if err != nil {
			return nil, err
		}
		s := &supervisor{group: g, processes: p, out: out, nodes: nodes, down: map[*node]clock.Mono{}, wasOK: true}
		supervisors, all = append(supervisors, s), append(all, nodes...)
	}
	out.Say("Starting %d members in %s", len(all), q.dir)
	return supervisors, p.startAll(ctx, all, func() error {
		for _, s := range supervisors {
			if err := s.form(ctx); err != nil {
				return err
			}
		}
		return nil
	})
}

// form waits until the group is ok, and prints any problems that members report meanwhile.
func (s *supervisor) form(ctx context.Context) error {
	shown := map[string]bool{"": true}
	for !s.isOK() {
		for _, n := range s.nodes {
			if err := n.await(ctx, n.isOurProcess); err != nil {
				return err
			}
			if problem := n.info["quorum_problem"]; !shown[problem] {
				shown[problem] = true
				s.out.Say("%s reports: %s", n.addr, problem)
			}
		}
		clock.Sleep(pollInterval)
	}
	return nil
}

// isOK reports whether all members have said that the group is ok, under the same leader.
func (s *supervisor) isOK() bool {
	leader := s.findLeader()
	return leader != nil && !slices.ContainsFunc(s.nodes, func(n *node) bool {
		return n.info["quorum_state"] != "ok" || n.info["quorum_leader"] != leader.addr
	})
}

// findLeader returns the member that has said that it serves, or nil.
func (s *supervisor) findLeader() *node {
	for _, n := range s.nodes {
		if n.info["role"] == "master" && n.isOurProcess() {
			return n
		}
	}
	return nil
}

func (s *supervisor) noteLeader(n *node) error {
	s.leader = n.pid()
	return s.store(leaderFile, strconv.Itoa(s.leader))
}

// forgetLeader clears the leader's PID and removes its PID file, because the PID may be reused.
func (s *supervisor) forgetLeader() {
	s.leader = 0
	_ = vfs.OS("").Remove(s.path(leaderFile)) // the file may be gone already
}

func (s *supervisor) listMembers() {
	if s.shards > 0 {
		s.out.Say("%s, whose leader's pid is in %s:", s.name, s.path(leaderFile))
	}
	for i, n := range s.nodes {
		role := "follower"
		if n.pid() == s.leader {
			role = "leader"
		}
		s.out.Result("server", listed{n.addr, n.pid(), role}, "  %s  local port %d%s  pid %d  %s",
			n.addr, s.localPorts[i].client, s.metricsNote(i), n.pid(), role)
	}
}

// watch reports and repairs what has changed since its last call. It fails when ctx has ended.
func (s *supervisor) watch(ctx context.Context) error {
	for _, n := range s.nodes {
		_ = n.refresh(ctx) // a silent member has no info, which is all that matters here
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return errors.Join(s.reportState(), s.restartDue(ctx))
}

func (s *supervisor) noteEnd(n *node) {
	if n.pid() == s.leader {
		s.forgetLeader()
	}
	n.info = nil
	s.down[n] = clock.Real.Mono().Add(s.restart)
	s.out.Say("%v", n.exitError())
}

func (s *supervisor) reportState() error {
	if n := s.findLeader(); n != nil && n.pid() != s.leader {
		if err := s.noteLeader(n); err != nil {
			return err
		}
		s.out.Say("The new leader is %s, pid %d.", n.addr, n.pid())
	}
	ok := s.isOK()
	switch {
	case ok && !s.wasOK:
		s.out.Say("%s is ok again.", s.name)
	case !ok && s.wasOK:
		s.out.Say("%s has a member that is down or slow.", s.name)
	}
	s.wasOK = ok
	return nil
}

func (s *supervisor) restartDue(ctx context.Context) error {
	for n, due := range s.down {
		if clock.Real.Mono() < due {
			continue
		}
		if err := s.processes.start(ctx, n); err != nil {
			return err
		}
		delete(s.down, n)
		s.out.Say("Started %s again, pid %d.", n.addr, n.pid())
	}
	return nil
}
