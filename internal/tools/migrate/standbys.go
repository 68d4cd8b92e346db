package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"

	"sigrun/internal/cluster/wire"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/verify"
)

// A standby of the source that misses the fence would take writes after a failover. One of the target that misses the
// copy would lose the data.

// standbyGap begins the name of the gap for a standby that does not answer.
const standbyGap = "standby:"

func (s *side) addStandbyGap(gaps verify.Gaps, addr string) {
	danger := map[string]string{"source": "take writes", "target": "lack the copy"}[s.role]
	gaps[standbyGap+addr] = fmt.Sprintf("%s, a replica of the %s, does not answer. After a failover, it may %s.",
		addr, s.role, danger)
}

// findLostStandbys notes the standbys that a Sentinel or a cluster knows to be down.
func (s *side) findLostStandbys(ctx context.Context) error {
	if s.Sentinel != "" {
		sentinel := s.AtSentinel(s.Endpoint)
		defer sentinel.Close()
		replicas, err := sentinel.Do(ctx, "SENTINEL", "REPLICAS", s.Sentinel)
		for _, replica := range replicas.Elems {
			if port := replica.Field("port").Text; port != "0" { // 0 is an earlier run
				s.known[net.JoinHostPort(replica.Field("ip").Text, port)] = true
			}
		}
		return err
	}
	node := s.primaries[0]
	if !s.found.IsCluster() || node.info.InGroup() {
		return nil
	}
	table, err := deployment.ClusterNodes(ctx, node.Addr, node.Do)
	if err != nil {
		return err
	}
	for _, line := range deployment.Dialable(table) {
		if line.Flags.Any(wire.Failed) { // a failed primary comes back as a replica
			s.known[line.Address.DialAddr(false)] = true
		}
	}
	return nil
}

// lostStandbys returns a gap for each server that the side has had, and lacks now.
func (s *side) lostStandbys() verify.Gaps {
	gaps := verify.Gaps{}
	if s.primaries[0].info.InGroup() { // a member that returns gets all from its leader
		return gaps
	}
	for addr := range s.known {
		s.addStandbyGap(gaps, addr)
	}
	for _, endpoint := range s.endpoints() {
		delete(gaps, standbyGap+endpoint.Addr)
	}
	return gaps
}

// visit calls f for some servers at once, even if others fail. A standby that does not answer becomes a gap.
func (s *side) visit(ctx context.Context, all []client.Endpoint, gaps verify.Gaps, f func(*remote.Conn) error) error {
	var mu sync.Mutex
	return inParallel(all, func(at client.Endpoint) error {
		conn := s.To(at)
		defer conn.Close()
		err := f(conn)
		isPrimary := slices.ContainsFunc(s.primaries, func(p *server) bool { return p.Addr == at.Addr })
		if isPrimary || ctx.Err() != nil || !errors.Is(err, remote.ErrDisconnected) {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		s.addStandbyGap(gaps, at.Addr)
		return nil
	})
}

// awaitStandbys waits until replicas of the target have the copy too. It returns those that answer.
func (j *job) awaitStandbys(ctx context.Context, standbys []client.Endpoint) (answering []client.Endpoint, err error) {
	if len(standbys) == 0 {
		return nil, nil
	}
	goals := make([]client.Info, len(j.target.primaries))
	for i, p := range j.target.primaries {
		if goals[i], err = p.Info(ctx, "replication"); err != nil {
			return nil, err
		}
	}
	patience := failoverTimeouts * j.options.Timeout
	ctx, cancel := context.WithTimeoutCause(ctx, patience, fmt.Errorf("it has not caught up after %v", patience))
	defer cancel()

	gaps := verify.Gaps{}
	err = j.target.visit(ctx, standbys, gaps, func(standby *remote.Conn) error {
		err := remote.Poll(ctx, func() (bool, error) {
			info, err := standby.Info(ctx, "replication")
			hasReached := func(goal client.Info) bool { return info.Follows(goal) && info.Offset() >= goal.Offset() }
			return slices.ContainsFunc(goals, hasReached), err
		})
		if err != nil {
			return fmt.Errorf("while waiting for %s, a replica of the target: %w", standby.Addr, err)
		}
		return nil
	})
	isSilent := func(at client.Endpoint) bool { return gaps[standbyGap+at.Addr] != "" }
	return slices.DeleteFunc(slices.Clone(standbys), isSilent), cmp.Or(err, j.reportGaps(CuttingOver, gaps))
}
