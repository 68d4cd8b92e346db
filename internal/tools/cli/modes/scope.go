package modes

import (
	"context"
	"errors"
	"fmt"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/cli/session"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/gateway"
)

// scope is the servers whose keys a mode reads: with -c all primaries of a cluster, and otherwise the session's server.
type scope struct {
	s           *session.Session
	layout      *deployment.Deployment // nil for the session's server alone
	interrupted bool                   // the user pressed Ctrl-C
}

// inScope runs a mode, and then says on standard error what the mode has covered. A script that scans a standalone
// server gets only the output of valkey-cli.
func inScope(s *session.Session, run func(*scope) error) error {
	isNode := isClusterNode(s)
	if isNode && s.Follow {
		return inCluster(s, run)
	}
	sc := &scope{s: s}
	if err := run(sc); err != nil || sc.interrupted {
		return err
	}
	if isNode {
		warnOfOtherShards(s, shardOf(s), "Add -c to cover the whole cluster.")
	} else if s.Names.OnTerminal {
		s.Logf("Covered database %d of %s.", s.Endpoint.DB, s.Endpoint)
	}
	return nil
}

func inCluster(s *session.Session, run func(*scope) error) error {
	ctx := context.Background()
	layout, err := deployment.Find(ctx, gateway.SeedAt(s.Endpoint))
	if err != nil {
		return fmt.Errorf("Error: %w", err)
	}
	sc := &scope{s: s, layout: layout}
	if err := run(sc); err != nil {
		return err
	}
	if sc.interrupted {
		return errors.New("Error: stopped by Ctrl-C")
	}
	if _, err := layout.Recheck(ctx); err != nil {
		return fmt.Errorf("Error: %w", err)
	}
	s.Logf("%s", layout.Summary(s.Endpoint.DB))
	return nil
}

// eachServer connects the session to one server after the other, and calls visit.
func (sc *scope) eachServer(visit func() error) error {
	if sc.layout == nil {
		return visit()
	}
	for _, owner := range sc.layout.Primaries {
		sc.s.Endpoint = owner.Endpoint
		if err := sc.s.Connect(context.Background()); err != nil {
			return err
		}
		if err := visit(); err != nil || sc.interrupted {
			return err
		}
	}
	return nil
}

// SaveRDB fetches the snapshot of the session's server, and warns if that server is only one shard of a cluster.
func SaveRDB(s *session.Session, path string) error {
	slots := hashslot.All()
	if isClusterNode(s) {
		slots = shardOf(s) // the transfer closes the connection
	}
	if err := s.SaveRDB(path, false); err != nil {
		return err
	}
	warnOfOtherShards(s, slots, "Use sigrun backup to save the whole cluster.")
	return nil
}

// isClusterNode asks with HELLO, which needs no permission. The next command reports a broken connection.
func isClusterNode(s *session.Session) bool {
	protocol := "2"
	if s.Endpoint.RESP3 {
		protocol = "3"
	}
	hello, _ := s.Conn.Do("HELLO", protocol)
	return hello.Field("mode").Text == "cluster"
}

// shardOf returns the slots of the server's shard, or nil if the server does not tell.
func shardOf(s *session.Session) *hashslot.SlotSet {
	do := func(_ context.Context, command ...string) (client.Reply, error) { return s.Conn.Do(command...) }
	table, err := deployment.ClusterNodes(context.Background(), s.Endpoint.Addr, do)
	if err != nil {
		return nil
	}
	return deployment.SlotsOfShard(table)
}

// warnOfOtherShards prints nothing if the shard has all slots.
func warnOfOtherShards(s *session.Session, slots *hashslot.SlotSet, advice string) {
	switch {
	case slots == nil:
		s.Logf("Covered only %s, which is one node of a cluster. %s", s.Endpoint, advice)
	case slots.Len() < hashslot.Slots:
		s.Logf("Covered only %s, which has %s. %s", s.Endpoint, deployment.DescribeSlots(slots), advice)
	}
}
