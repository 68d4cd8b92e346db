package reference

import (
	"os"
	"path/filepath"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// target is the server that an example talks to.
type target struct {
	addr         string
	placeholders []string // names and values in turn
}

func at(n *harness.Node, placeholders ...string) target { return target{n.Addr, placeholders} }

// sigrun uses about the same memory on any machine, which MEMORY DOCTOR depends on.
var sigrun = harness.Sigrun.With("io-threads 2")

// setups start the servers that the text names after "on". common.txt describes them to the reader.
var setups = map[string]func(t *testing.T) target{
	// For an example that changes more than keys, and so cannot share its server.
	"fresh": func(t *testing.T) target {
		return at(sigrun.StartWithFile(t, "enable-module-command yes\nrepl-diskless-sync-delay 0\n"))
	},
	"aclfile": func(t *testing.T) target {
		path := filepath.Join(t.TempDir(), "users.acl")
		testkit.NoError(t, os.WriteFile(path, nil, 0o600))
		return at(sigrun.Start(t, "aclfile "+path))
	},
	"denied": func(t *testing.T) target {
		n := sigrun.Start(t)
		n.Ask("AUTH ada guess")
		return at(n)
	},
	"blocked": func(t *testing.T) target {
		n := sigrun.Start(t)
		other := n.Dial()
		id := other.MustDo("CLIENT", "ID").Text
		other.Send("BLPOP", "jobs", "0")
		n.AwaitField("blocked_clients", "1")
		return at(n, "<id>", id)
	},
	"subscriber": func(t *testing.T) target {
		n := sigrun.Start(t)
		n.Run("SUBSCRIBE news")
		n.Run("PSUBSCRIBE alerts.*")
		n.Run("SSUBSCRIBE orders")
		return at(n)
	},
	"busy-script":   func(t *testing.T) target { return startBusy(t, "EVAL", "while true do end", "0") },
	"busy-function": func(t *testing.T) target { return startBusy(t, "FCALL", "spin", "0") },
	"spike": func(t *testing.T) target {
		n := sigrun.Start(t)
		n.Await("a spike and no other", func() bool {
			n.Run("LATENCY RESET")
			n.Run("CONFIG SET latency-monitor-threshold 20")
			n.Run("DEBUG SLEEP 0.03")
			n.Run("CONFIG SET latency-monitor-threshold 3600000")
			return len(n.Run("LATENCY LATEST").Elems) == 1 && len(n.Run("LATENCY HISTORY command").Elems) == 1
		})
		return at(n)
	},
	"scanned": func(t *testing.T) target {
		n := sigrun.Start(t)
		n.Run("RPUSH jobs resize mail backup")
		n.AwaitReply("BIGKEYS", "jobs")
		return at(n)
	},
	"hot": func(t *testing.T) target {
		n := sigrun.Start(t)
		n.Run("SET home welcome")
		n.Await("a sample", func() bool {
			for range 100 {
				n.Run("GET home")
			}
			return n.Shows("HOTKEYS", "home")
		})
		return at(n)
	},
	"recorded": startRecorded,
	"pair":     func(t *testing.T) target { return at(sigrun.Start(t), "<port>", sigrun.Start(t).Port) },
	"primary":  func(t *testing.T) target { return at(harness.StartFleet(t, sigrun, sigrun).Primary) },
	"new-node": func(t *testing.T) target {
		other := harness.StartClusterNode(t, sigrun)
		return at(harness.StartClusterNode(t, sigrun), "<port>", other.Port, "<bus-port>", other.BusPort)
	},
	"node": func(t *testing.T) target {
		return at(harness.StartCluster(t, 1, sigrun.With("cluster-announce-ip 127.0.0.1")).Nodes[0])
	},
	"cluster": func(t *testing.T) target {
		nodes := harness.StartCluster(t, 2, sigrun, sigrun).Nodes
		return at(nodes[0], "<id>", nodes[1].ID, "<port>", nodes[1].Port)
	},
	"migrating": func(t *testing.T) target {
		nodes := harness.StartCluster(t, 2, sigrun, sigrun).Nodes
		nodes[1].Run("CLIENT PAUSE 3600000") // so that the migration does not end
		nodes[0].Run("CLUSTER MIGRATESLOTS SLOTSRANGE 0 99 NODE %s", nodes[1].ID)
		return at(nodes[0])
	},
	"cluster-replica": func(t *testing.T) target {
		nodes := harness.StartCluster(t, 1, sigrun, sigrun).Nodes
		return at(nodes[1], "<id>", nodes[0].ID)
	},
	"sentinel":  func(t *testing.T) target { return startSentinels(t, sigrun) },
	"sentinels": func(t *testing.T) target { return startSentinels(t, sigrun, sigrun) },
	"quorum": func(t *testing.T) target {
		g := harness.StartGroup(t, sigrun, sigrun, sigrun)
		return at(g.Leader().Node, "<member>", g.Followers()[0].Listed, "<new>", g.Plan(sigrun).Listed)
	},
	"shards": func(t *testing.T) target {
		c := harness.StartShards(t, 2, 1)
		return at(c.Coordinator(), "<group>", c.Groups[1].Members[0].Listed)
	},
	"survivor": func(t *testing.T) target {
		g := harness.StartGroup(t, sigrun, sigrun, sigrun)
		leader, followers := g.Leader(), g.Followers()
		last := followers[0]
		followers[1].Kill()
		leader.Kill()
		last.AwaitField("quorum_state", "no-leader")
		return at(last.Node)
	},
}

// startBusy starts a server on which the given command never ends.
func startBusy(t *testing.T, command ...string) target {
	n := sigrun.Start(t, "busy-reply-threshold 1")
	n.Do("FUNCTION", "LOAD", "#!lua name=loop\nserver.register_function('spin', function() while true do end end)")
	n.Dial().Send(command...)
	n.AwaitReply("GET name", "BUSY")
	return at(n)
}

// startSentinels starts a server and a Sentinel of each kind.
func startSentinels(t *testing.T, kinds ...harness.Kind) target {
	g := harness.StartSentinelGroup(t, kinds, kinds)
	first := g.Sentinels[0]
	first.AwaitReply("SENTINEL INFO-CACHE main", "run_id")
	return at(first.Node, "<port>", g.Servers[0].Port)
}

// startRecorded starts a server that has exactly one sample at <time>, and has run no other command than the one that
// asks for it. Which of several commands takes the most time would be a matter of chance.
func startRecorded(t *testing.T) target {
	n := sigrun.StartWithFile(t, "rename-command PING \"\"\n") // the harness sends a PING
	var times []string
	n.Await("samples", func() bool {
		times = n.Run("HISTORY METRICS LAST 600 FIELDS keys").Elems[1].Texts()
		return len(times) > 1
	})
	return at(n, "<time>", times[0])
}
