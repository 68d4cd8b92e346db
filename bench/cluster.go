package main

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/testkit"
)

func init() {
	const group = "cluster"
	cells = append(cells, []cell{
		{"cluster-crash", group, "s", false, times(1), times(0.8), onClusters((*sixNodes).crash), "from the kill of a primary to the first write on its replica, cluster-node-timeout 5000"},
		{"cluster-failover-gap", group, "ms", false, flat(100), flat(20), onClusters((*sixNodes).handOver), "longest time without an acknowledged SET around CLUSTER FAILOVER"},
	}...)
}

// shardKeys are in the first, second and third of three shards.
var shardKeys = [...]string{"b", "c", "a"}

const shards = len(shardKeys)

// sixNodes is a cluster of three primaries, and then a replica of each.
type sixNodes struct {
	nodes   []*server
	timeout time.Duration  // the node timeout during a crash
	release []func() error // the bus ports
}

// onClusters measures each shard of a cluster of each kind once, and takes the median.
func onClusters(measure func(c *sixNodes, shard int) (float64, error)) func(r *rig) (outcome, error) {
	return func(r *rig) (outcome, error) {
		var clusters [2]sixNodes
		for who := range clusters {
			m := *r.makers[who]
			m.cores = r.all
			clusters[who].timeout = time.Duration(min(1, 0.1+10*r.opts.scale) * float64(5*time.Second))
			defer clusters[who].stop()
			if err := clusters[who].start(&m); err != nil {
				return outcome{}, fmt.Errorf("%s: %w", m.name, err)
			}
		}
		var figures [2][]float64
		err := inTurns(min(r.opts.rounds, shards), func(who int) error {
			figure, err := measure(&clusters[who], len(figures[who]))
			figures[who] = append(figures[who], figure)
			slices.Sort(figures[who])
			return err
		})
		if err != nil {
			return outcome{}, err
		}
		return medians(figures), nil
	}
}

// insist repeats a command until it succeeds with a reply that contains want.
func (s *server) insist(want string, args ...string) error {
	for begin := time.Now(); ; time.Sleep(infoEvery) {
		reply, err := s.control.do(args...)
		if err == nil && strings.Contains(string(reply.Raw), want) {
			return nil
		}
		if time.Since(begin) > replyTimeout {
			return errors.Join(fmt.Errorf("no %q in the reply to %v", want, args), err)
		}
	}
}

func (c *sixNodes) start(m *maker) error {
	var meet []string
	for i := range 2 * shards {
		busPort, release, err := testkit.ReservePort()
		if err != nil {
			return err
		}
		c.release = append(c.release, release)
		s, err := m.start("--cluster-enabled", "yes", "--cluster-port", strconv.Itoa(busPort), "--repl-diskless-sync-delay", "0",
			// The cluster forms quickly, and a stall causes no failover.
			"--cluster-ping-interval", "100", "--cluster-replica-no-failover", "yes", "--cluster-replica-validity-factor", "0",
			"--cluster-manual-failover-timeout", "60000")
		if err != nil {
			return err
		}
		c.nodes = append(c.nodes, s)
		if i == 0 {
			host, port, _ := net.SplitHostPort(s.addr)
			meet = []string{"CLUSTER", "MEET", host, port, strconv.Itoa(busPort)}
		}
		if err := errors.Join(s.insist("OK", "CLUSTER", "SET-CONFIG-EPOCH", strconv.Itoa(i+1)), s.insist("OK", meet...)); err != nil {
			return err
		}
	}
	return c.assignRoles()
}

func (c *sixNodes) assignRoles() (err error) {
	insist := func(s *server, want string, args ...string) {
		if err == nil {
			err = s.insist(want, args...)
		}
	}
	var ids []string
	for i, s := range c.nodes[:shards] {
		id, err := s.control.do("CLUSTER", "MYID")
		if err != nil {
			return err
		}
		ids = append(ids, id.Text)
		insist(s, "OK", "CLUSTER", "ADDSLOTSRANGE", strconv.Itoa(i*hashslot.Slots/shards), strconv.Itoa((i+1)*hashslot.Slots/shards-1))
		insist(c.nodes[shards+i], "OK", "CLUSTER", "REPLICATE", id.Text)
	}
	for i, id := range ids {
		insist(c.nodes[shards+i], "link_status:up", "INFO", "replication")
		insist(c.nodes[i], "OK", "SET", shardKeys[i], "v")
		insist(c.nodes[i], ":1", "WAIT", "1", "0")
		for _, s := range c.nodes {
			insist(s, "slave,nofailover "+id, "CLUSTER", "NODES")
			insist(s, "state:ok", "CLUSTER", "INFO")
		}
	}
	return err
}

func (c *sixNodes) stop() {
	for _, s := range c.nodes {
		s.stop()
	}
	for _, release := range c.release {
		_ = release()
	}
}

// crash returns how many seconds a shard takes no writes after its primary is killed.
func (c *sixNodes) crash(shard int) (float64, error) {
	err := c.nodes[shards+shard].insist("OK", "CONFIG", "SET", "cluster-replica-no-failover", "no")
	for _, s := range c.nodes[shard:] {
		err = errors.Join(err, s.insist("OK", "CONFIG", "SET", "cluster-ping-interval", "0", "cluster-node-timeout", fmt.Sprint(c.timeout.Milliseconds())))
	}
	time.Sleep(c.timeout) // the pings fall into their usual rhythm
	begin := time.Now()
	err = errors.Join(err, c.nodes[shard].cmd.Process.Kill(), c.nodes[shards+shard].insist("OK", "SET", shardKeys[shard], "v"))
	return time.Since(begin).Seconds(), err
}

// handOver returns the longest gap, in milliseconds, of a client that follows the redirection.
func (c *sixNodes) handOver(shard int) (float64, error) {
	old, next := c.nodes[shard], c.nodes[shards+shard]
	ordered := make(chan error, 1)
	time.AfterFunc(failoverLoad, func() { ordered <- next.insist("OK", "CLUSTER", "FAILOVER") })
	var acks gaps
	for begin := time.Now(); time.Since(begin) < replyTimeout; acks.note() {
		if _, err := old.control.do("SET", shardKeys[shard], "v"); err != nil {
			break
		}
	}
	err := errors.Join(<-ordered, next.insist("OK", "SET", shardKeys[shard], "v"))
	acks.note()
	return acks.longest.Seconds() * 1000, errors.Join(err, old.insist("link_status:up", "INFO", "replication"))
}
