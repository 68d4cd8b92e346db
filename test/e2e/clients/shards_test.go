//go:build clients

package clients

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// appender has a library append a token to a list, and returns the error that the library reports.
type appender func(key, token string) error

// shardAppenders connect to a cluster. They get the ports of the home's members. Any option that they set is
// either in docs/operating/shards.md, or allows for a busy machine.
var shardAppenders = map[string]func(t *testing.T, ports []string) appender{
	"go-redis": appendWithGoRedis,
	"redis-py": python("append_in_cluster.py", "redis-py").appender,
	"GLIDE":    python("append_in_cluster.py", "GLIDE").appender,
	"ioredis":  javaScript("append_in_cluster.js", "ioredis").appender,
	"BullMQ":   javaScript("append_in_cluster.js", "BullMQ").appender,
	"Jedis":    java("AppendInCluster.java", "Jedis").appender,
	"Lettuce":  java("AppendInCluster.java", "Lettuce").appender,
}

func appendWithGoRedis(t *testing.T, ports []string) appender {
	options := &redis.ClusterOptions{ClusterStateReloadInterval: 2 * time.Second}
	for _, port := range ports {
		options.Addrs = append(options.Addrs, "127.0.0.1:"+port)
	}
	c := redis.NewClusterClient(options)
	t.Cleanup(func() { _ = c.Close() })
	return func(key, token string) error { return c.RPush(t.Context(), key, token).Err() }
}

// appender starts a program that answers each line "KEY TOKEN" with "answer ok", or else with "answer" and the
// library's error.
func (p program) appender(t *testing.T, ports []string) appender {
	testkit.NoError(t, p.install())
	ctx, cancel := context.WithTimeout(context.Background(), 2*runTimeout) // the test's own ends before its cleanup
	stdin, stdout, wait := p.start(ctx, t, ports...)
	t.Cleanup(func() {
		_ = stdin.Close() // that ends the program
		wait()
		cancel()
	})
	lines := bufio.NewScanner(stdout)
	return func(key, token string) error {
		_, _ = fmt.Fprintln(stdin, key, token) // if it is gone, no answer comes
		for lines.Scan() {
			switch answer, isAnswer := strings.CutPrefix(lines.Text(), "answer "); {
			case !isAnswer: // GLIDE logs there
			case answer == "ok":
				return nil
			default:
				return errors.New(answer)
			}
		}
		return errors.New("the program has ended")
	}
}

// shardLists has a key in each sixth of the slots.
var shardLists = []string{"list:2", "list:3", "list:11", "list:0", "list:1", "list:13"}

// shardStage is a change of the cluster.
type shardStage struct {
	name   string
	change func(s *harness.Shards)
	idle   bool // the library makes no call during the change
	// cuts says that calls can lose their reply. A library may then report an error, or append twice.
	cuts bool
}

var shardStages = []shardStage{
	{name: "start", change: func(*harness.Shards) {}},
	{name: "grow", change: func(s *harness.Shards) { s.Add(1, 2) }},
	{name: "kill a leader", change: func(s *harness.Shards) { killLeader(s.Groups[1]) }, cuts: true},
	{name: "kill the home's leader", change: func(s *harness.Shards) { killLeader(s.Groups[0]) }, cuts: true},
	{name: "shrink", change: func(s *harness.Shards) { s.Remove(2) }},
	{name: "stop the removed group", change: stopLastGroup, cuts: true},
	{name: "shrink and stop unnoticed", change: removeAndStop, idle: true, cuts: true},
}

// killLeader leaves it dead, so that a library gets no redirection from it.
func killLeader(g *harness.Group) {
	g.Leader().Kill()
	g.Leader()
}

func stopLastGroup(s *harness.Shards) {
	last := len(s.Groups) - 1
	for _, m := range s.Groups[last].Members {
		m.Kill()
	}
	s.Groups = s.Groups[:last]
}

func removeAndStop(s *harness.Shards) {
	s.Remove(len(s.Groups) - 1)
	stopLastGroup(s)
}

// TestClusterOfShards takes each library through all shardStages, and accounts for each of its writes.
func TestClusterOfShards(t *testing.T) {
	for library, connect := range shardAppenders {
		t.Run(library, func(t *testing.T) {
			s := harness.StartShards(t, 3, 3)
			s.Add()
			var ports []string
			for _, m := range s.Groups[0].Members {
				ports = append(ports, m.Public.Port)
			}
			a := &account{t: t, shards: s, append: connect(t, ports)}
			for _, stage := range shardStages {
				a.goThrough(stage)
			}
		})
	}
}

// account is the writes of one library. Their tokens are their numbers, and they go to each of shardLists in turn.
type account struct {
	t       *testing.T
	shards  *harness.Shards
	append  appender
	results []error // by token
}

// shardPatience is how long a library may take to find its way. BullMQ needs a minute to take up a stalled job.
const shardPatience = 3 * time.Minute

func (a *account) goThrough(stage shardStage) {
	first := len(a.results)
	if stage.idle {
		stage.change(a.shards)
	} else {
		a.writeDuring(func() { stage.change(a.shards) })
	}
	changed := time.Now()
	for inARow := 0; inARow < 5*len(shardLists); inARow++ {
		if err := a.write(); err != nil {
			inARow = -1
			if time.Since(changed) > shardPatience {
				a.t.Fatalf("%s: the library still reports %v", stage.name, err)
			}
		}
	}
	took := time.Since(changed).Round(100 * time.Millisecond)

	copies, failures, doubled := a.awaitAcknowledged(), map[string]int{}, 0
	for token := first; token < len(a.results); token++ {
		if err := a.results[token]; err != nil {
			failures[fmt.Sprintf("%.100s", err)]++
		}
		if copies[token] > 1 {
			doubled++
		}
	}
	a.t.Logf("%s: %d writes, 0 lost, %d doubled; working after %v; errors: %v",
		stage.name, len(a.results)-first, doubled, took, failures)
	if !stage.cuts && doubled+len(failures) > 0 {
		a.t.Errorf("%s: the application has noticed the change", stage.name)
	}
}

func (a *account) write() error {
	token := len(a.results)
	err := a.append(shardLists[token%len(shardLists)], strconv.Itoa(token))
	a.results = append(a.results, err)
	if err != nil {
		time.Sleep(100 * time.Millisecond) // some libraries fail at once
	}
	return err
}

func (a *account) writeDuring(change func()) {
	var over atomic.Bool
	done := make(chan struct{})
	go func() {
		defer close(done)
		for !over.Load() {
			_ = a.write() // it is in the results
		}
	}()
	defer func() {
		over.Store(true)
		<-done
	}()
	change()
}

// awaitAcknowledged returns how often each token is in its list, once all acknowledged ones of all stages are.
func (a *account) awaitAcknowledged() (copies map[int]int) {
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		copies = a.readLists()
		var lost []string
		for token, err := range a.results {
			if err == nil && copies[token] == 0 {
				lost = append(lost, strconv.Itoa(token))
			}
		}
		if len(lost) == 0 {
			return copies
		}
		if time.Since(began) > shardPatience {
			a.t.Fatalf("these acknowledged writes are missing: %s", strings.Join(lost, " "))
		}
	}
}

func (a *account) readLists() (copies map[int]int) {
	copies = map[int]int{}
	for i, key := range shardLists {
		for _, text := range a.shards.Do("LRANGE", key, "0", "-1").Texts() {
			token, err := strconv.Atoi(text)
			testkit.NoError(a.t, err)
			if token >= len(a.results) || token%len(shardLists) != i {
				a.t.Fatalf("%s has %d, which nobody has written there", key, token)
			}
			copies[token]++
		}
	}
	return copies
}
