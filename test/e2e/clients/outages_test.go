//go:build clients

package clients

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"sigrun/test/harness"
)

// outageFaults are what each program goes through, with the time for which the server stays down. That is longer than
// go-redis and Celery retry by default, or the speed of a start would decide the comparison.
var outageFaults = map[string]time.Duration{
	"kill": 4 * time.Second, "sigterm": 4 * time.Second, "failover": 4 * time.Second, "outage": 8 * time.Second,
}

// outageProgram runs a program like program.run. Its arguments are a URL and the names of the faults.
type outageProgram func(t *testing.T, answer func(request string), args ...string) (said map[string]string)

var outagePrograms = map[string]program{
	"ioredis":    javaScript("outage_ioredis.js"),
	"node-redis": javaScript("outage_node_redis.js"),
	"BullMQ":     javaScript("outage_bullmq.js"),
	"redis-py":   python("outage_redis_py.py"),
	"RQ":         python("outage_rq.py"),
	"Celery":     python("outage_celery.py"),
	"arq":        arq("outage_arq.py"),
}

func arq(file string) program {
	p := python(file)
	p.manifest = "arq/requirements.txt"
	p.env = append(p.env, "PYTHONPATH=DIR:SRC:SRC/../python")
	return p
}

// service is what a program connects to.
type service interface {
	addr() string
	// prepare precedes each fault, and removes all keys.
	prepare()
	strike(fault string)
	// restore returns when the service works again.
	restore()
}

// singleServer is a Valkey that loses no write. It has nobody to hand over to, so it restarts instead.
type singleServer struct{ *harness.Node }

func startSingleServer(t *testing.T) service {
	return singleServer{harness.Valkey.Start(t, "appendonly yes", "appendfsync always")}
}

func (s singleServer) addr() string { return s.Addr }
func (s singleServer) prepare()     { s.Do("FLUSHALL") }
func (s singleServer) restore()     { s.Restart() }

func (s singleServer) strike(fault string) {
	if fault == "sigterm" || fault == "failover" {
		s.Process.Stop()
	} else {
		s.Kill()
	}
}

// groupService is a quorum group. The program knows only its first member.
type groupService struct {
	*harness.Group
	leader *harness.Member // when a fault strikes
}

// groupLedBy returns a function that starts a groupService with that leader.
func groupLedBy(index int) func(t *testing.T) service {
	return func(t *testing.T) service {
		g := startGroup(t, "quorum-timeout 1500") // the members give up waiting for a leader well within an outage
		return groupService{g, g.Members[index]}
	}
}

func (g groupService) addr() string { return g.Members[0].Public.Addr }

func (g groupService) prepare() {
	g.leader.Await("its turn as the leader", func() bool {
		leader := g.Leader()
		if leader != g.leader {
			leader.Ask("FAILOVER TO " + g.leader.Public.HostPort())
			return false
		}
		return leader.Try("FLUSHALL").IsOK()
	})
	g.Settle()
}

func (g groupService) strike(fault string) {
	switch fault {
	case "kill":
		g.leader.Kill()
	case "sigterm":
		g.leader.Process.Stop()
	case "failover":
		g.leader.AwaitReply("FAILOVER", "+OK")
	case "outage":
		g.Members[1].Kill()
		g.Members[2].Kill()
	}
}

func (g groupService) restore() {
	for _, m := range g.Members {
		if !m.Runs() {
			m.Restart()
		}
	}
	g.Settle()
}

// services are the columns of the comparison. The first is the yardstick.
var services = []struct {
	name  string
	start func(t *testing.T) service
}{{"Valkey", startSingleServer}, {"leader", groupLedBy(0)}, {"follower", groupLedBy(1)}}

// answerFor carries out the requests of a program: "prepare", "down FAULT" and "up".
func answerFor(s service) func(request string) {
	var backAt time.Time
	return func(request string) {
		switch verb, fault, _ := strings.Cut(request, " "); verb {
		case "prepare":
			s.prepare()
		case "down":
			s.strike(fault)
			backAt = time.Now().Add(outageFaults[fault])
		case "up":
			time.Sleep(time.Until(backAt)) // the length of the fault is a part of the case
			s.restore()
		}
	}
}

// TestOutages requires that no program fares worse on a quorum group than on a Valkey that restarts.
func TestOutages(t *testing.T) {
	harness.Need(t, harness.Valkey)
	all := map[string]outageProgram{"go-redis": goRedisThroughOutages}
	for name, p := range outagePrograms {
		all[name] = p.run
	}
	for name, run := range all {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			compareOutages(t, runOnAllServices(t, run))
		})
	}
}

// runOnAllServices returns what the program has said on each of the services, which it uses at the same time.
func runOnAllServices(t *testing.T, run outageProgram) []map[string]string {
	said := make([]map[string]string, len(services))
	var running sync.WaitGroup
	for i, column := range services {
		running.Go(func() {
			t.Run(column.name, func(t *testing.T) {
				s := column.start(t)
				args := append([]string{"redis://" + s.addr()}, slices.Sorted(maps.Keys(outageFaults))...)
				said[i] = run(t, answerFor(s), args...)
			})
		})
	}
	running.Wait()
	return said
}

func compareOutages(t *testing.T, said []map[string]string) {
	yardstick := said[0]
	for fault := range outageFaults {
		if verdict := yardstick[fault+"/after"]; verdict != "ok" {
			t.Errorf("after the fault %s, the program does not work on Valkey: %q", fault, verdict)
		}
	}
	passed := make([]int, len(services))
	for _, check := range slices.Sorted(maps.Keys(yardstick)) {
		for i, column := range services {
			if verdict := said[i][check]; verdict == "ok" {
				passed[i]++
			} else if yardstick[check] == "ok" {
				t.Errorf("%s works on Valkey, but through a %s the program says %q", check, column.name, verdict)
			}
		}
	}
	summary := fmt.Sprintf("checks passed, of %d:", len(yardstick))
	for i, column := range services {
		summary += fmt.Sprintf(" %s %d", column.name, passed[i])
	}
	t.Log(summary)
}
