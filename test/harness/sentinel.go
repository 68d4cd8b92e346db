package harness

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// MonitoredName is what the Sentinels of a SentinelGroup call their primary.
const MonitoredName = "main"

// Config lines for Sentinels that a stalled machine must not mislead.
const (
	// NeverDown keeps a Sentinel from taking a stall for the death of a server.
	NeverDown = "sentinel down-after-milliseconds " + MonitoredName + " 600000"
	// PatientHandover keeps Sigrun from turning a planned failover into one that loses writes.
	PatientHandover = "sentinel handover-timeout 600000"
)

// Sentinel is a node in Sentinel mode.
type Sentinel struct{ *Node }

// StartSentinel starts a Sentinel with a config file that holds text. Unless k is untuned, a stall of the machine does
// not put it into TILT mode.
func StartSentinel(t testing.TB, k Kind, text string) Sentinel {
	t.Helper()
	s := Sentinel{k.StartWithFile(t, text, "sentinel")}
	s.Reconnects = true
	if !k.Untuned {
		s.Ask("SENTINEL DEBUG tilt-trigger 3600000 tilt-period 1") // the config file may forbid it
	}
	return s
}

// StartMonitored starts a server for Sentinels to watch. It has a config file, which they rewrite, and that holds text.
func StartMonitored(t testing.TB, k Kind, text string) *Node {
	t.Helper()
	n := k.StartWithFile(t, "protected-mode no\nrepl-diskless-sync-delay 0\nrepl-timeout 3600\n"+text)
	n.Reconnects = true
	return n
}

// HostPort returns "host port", as config lines and commands want it.
func (n *Node) HostPort() string { return n.Host + " " + n.Port }

// PrimaryHostPort returns the HostPort of the server that the Sentinel sends clients to.
func (s Sentinel) PrimaryHostPort() string {
	s.t.Helper()
	return strings.Join(s.Do("SENTINEL", "GET-MASTER-ADDR-BY-NAME", MonitoredName).Texts(), " ")
}

// CountHealthy counts the instances of a role ("master", "slave" or "sentinel") that have told their run ID and have
// no other flag. It ignores master_down, which Valkey 9.1 does not clear.
func (s Sentinel) CountHealthy(role string) int {
	s.t.Helper()
	list := "SENTINEL " + role + "s"
	if role != "master" {
		list += " " + MonitoredName
	}
	count := 0
	for _, instance := range s.Ask(list).Elems {
		flags, _ := instance.Get("flags")
		id, _ := instance.Get("runid")
		if strings.TrimSuffix(flags.Text, ",master_down") == role && id.Text != "" {
			count++
		}
	}
	return count
}

// FailOver sends SENTINEL FAILOVER with an option, which may be empty, until the Sentinel names another primary. A
// stall can abort any attempt.
func (s Sentinel) FailOver(option string) {
	s.t.Helper()
	old := s.PrimaryHostPort()
	s.Await("a planned failover", func() bool {
		idle := s.CountHealthy("master") == 1 // read first, so that an attempt that ends now is not repeated
		if s.PrimaryHostPort() != old {
			return true
		}
		if idle {
			s.Ask("SENTINEL FAILOVER " + MonitoredName + " " + option)
		}
		return false
	})
}

// SentinelGroup is a primary and its replicas, all with an AOF, and the Sentinels that watch them.
type SentinelGroup struct {
	Servers   []*Node // the first begins as the primary
	Sentinels []Sentinel
}

// StartSentinelGroup returns a settled group, which fails over only when it is told to. The quorum is a majority.
func StartSentinelGroup(t testing.TB, servers, sentinels []Kind) *SentinelGroup {
	t.Helper()
	Need(t, slices.Concat(servers, sentinels)...)
	primary := StartMonitored(t, servers[0], "appendonly yes")
	g := &SentinelGroup{Servers: []*Node{primary}}
	for _, k := range servers[1:] {
		replica := StartMonitored(t, k, "appendonly yes\nreplicaof "+primary.HostPort())
		replica.AwaitLink()
		g.Servers = append(g.Servers, replica)
	}

	for _, k := range sentinels {
		lines := []string{
			fmt.Sprintf("sentinel monitor %s %s %d", MonitoredName, primary.HostPort(), len(sentinels)/2+1),
			fmt.Sprintf("sentinel failover-timeout %s 20000", MonitoredName),
			NeverDown,
		}
		if k.IsSigrun() {
			lines = append(lines, PatientHandover)
		}
		s := StartSentinel(t, k, strings.Join(lines, "\n"))
		if !k.Untuned {
			s.Run("SENTINEL DEBUG publish-period 200 info-period 500")
		}
		g.Sentinels = append(g.Sentinels, s)
	}
	g.Settle()
	return g
}

// TellAll runs a command line on every Sentinel.
func (g *SentinelGroup) TellAll(line string) {
	for _, s := range g.Sentinels {
		s.t.Helper()
		s.Run("%s", line)
	}
}

// NamedBy returns the server that a Sentinel sends clients to.
func (g *SentinelGroup) NamedBy(s Sentinel) *Node {
	named := s.PrimaryHostPort()
	i := slices.IndexFunc(g.Servers, func(n *Node) bool { return n.HostPort() == named })
	return g.Servers[i]
}

// Settle waits until the Sentinels know everybody and name one primary, which all other running servers replicate.
func (g *SentinelGroup) Settle() (primary *Node) {
	first := g.Sentinels[0]
	first.t.Helper()
	first.Await("agreement on one primary", func() bool {
		primary = g.NamedBy(first)
		return !primary.Process.Exited() && primary.Shows("ROLE", "master") && g.agreesOn(primary)
	})
	return primary
}

func (g *SentinelGroup) agreesOn(primary *Node) bool {
	replicas := 0
	for _, n := range g.Servers {
		if n == primary || n.Process.Exited() {
			continue
		}
		if !n.Replicates(primary) {
			return false
		}
		replicas++
	}
	for _, s := range g.Sentinels {
		knowsAll := s.CountHealthy("sentinel") == len(g.Sentinels)-1 && s.CountHealthy("slave") == replicas
		if !knowsAll || g.NamedBy(s) != primary || s.CountHealthy("master") != 1 {
			return false
		}
	}
	return true
}

// FailOver has the first Sentinel replace the primary, and returns the new one.
func (g *SentinelGroup) FailOver(option string) *Node {
	g.Sentinels[0].t.Helper()
	g.Settle()
	g.Sentinels[0].FailOver(option)
	return g.Settle()
}

// KillPrimary waits until the replicas have all data, kills the primary, and returns its successor. It leaves the
// Sentinels with short timeouts.
func (g *SentinelGroup) KillPrimary() *Node {
	g.Sentinels[0].t.Helper()
	old := g.Settle()
	g.AwaitSameData(old)
	old.Kill()
	g.TellAll("SENTINEL SET " + MonitoredName + " down-after-milliseconds 2000 failover-timeout 3000")
	return g.Settle()
}

// AwaitSameData waits until all servers have the digest of primary.
func (g *SentinelGroup) AwaitSameData(primary *Node) {
	primary.t.Helper()
	for _, n := range g.Servers {
		// A server that is loading answers with an error.
		n.Await("the same data", func() bool {
			got, want := n.Ask("DEBUG DIGEST"), primary.Ask("DEBUG DIGEST")
			return !want.IsError() && got.Text == want.Text
		})
	}
}
