package container

import (
	"context"
	"strings"
	"sync/atomic"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// server is a running server, and its ordinary client. The connection of the Node is for the test's questions.
type server struct {
	*harness.Node
	tr *trial

	ordinary *testkit.Client
	random   *rng.Source
	created  int      // how many keys the ordinary client has made
	keys     []string // those that it overwrites

	// othersFillIt says that other clients take the data to its limit and back, faster than the test can look.
	othersFillIt bool
	// mayCloseWriters says that the clients of writeAtOnce are too many for the container.
	mayCloseWriters bool

	refused    tally
	hasDropped atomic.Bool
}

// adopt opens its connections at once, because the server may refuse new ones later.
func (tr *trial) adopt(n *harness.Node) *server {
	s := &server{Node: n, tr: tr, random: rng.New(1)}
	s.Client()
	s.ordinary = s.connect()
	tr.servers = append(tr.servers, s)
	return s
}

// connect returns a connection that closes as soon as the cell ends, which frees a goroutine that waits for it.
func (s *server) connect() *testkit.Client {
	c := s.Dial()
	context.AfterFunc(s.tr.over, c.Close)
	return c
}

// noteDrops records that the server has given up on n of something.
func (s *server) noteDrops(what string, n int) {
	if n > 0 {
		s.refused.add(what, n)
		s.hasDropped.Store(true)
	}
}

// noteClosed records the end of a connection that the server may close. Any other error fails the test.
func (s *server) noteClosed(who string, err error) {
	if !isClosed(err) {
		s.tr.Errorf("one of the %s: %v", who, err)
	}
	s.noteDrops(who, 1)
}

// dataOf returns the size of the data, and its limit.
func dataOf(info testkit.Info) (data, limit int) {
	limit = atoi(info["sigrun_memory_data_limit_bytes"])
	if limit == 0 {
		limit = atoi(info["maxmemory"])
	}
	return atoi(info["sigrun_memory_data_bytes"]), limit
}

// mayRefuse reports whether reply is the error for data that is at its limit, and that is indeed so.
func (s *server) mayRefuse(reply testkit.Reply) bool {
	if s.tr.policy != noEviction || reply.Cause() != "OOM" {
		return false
	}
	// A write may be refused because it would pass the limit, and a table that has grown frees its old buckets.
	const margin = 3 * mb
	data, limit := dataOf(s.Info())
	return s.othersFillIt || limit > 0 && data > limit-margin
}

func (s *server) expectHealthy() {
	if s.Process.Exited() {
		s.tr.Fatalf("the server has ended with %v", s.Process.State())
	}
	s.Expect("+PONG", "PING")
	if s.Field("role") == "master" {
		s.othersFillIt = false
		s.write([]string{"SET", "last", "write"})
	}
}

func (s *server) expectDropsExplained() {
	info := s.Info("stats")
	for _, counter := range dropCounters {
		s.noteDrops(counter, atoi(info[counter]))
	}
	log := s.Process.Log()
	isExplained := strings.Contains(log, "Memory is short") || strings.Contains(log, "output buffer limit")
	if s.hasDropped.Load() && !isExplained {
		s.tr.Errorf("the log does not say why the server has refused or dropped: %v", &s.refused)
	}
}

var dropCounters = []string{"client_output_buffer_limit_disconnections", "evicted_clients", "rejected_connections"}

func (s *server) count() int { return int(s.Do("DBSIZE").Int()) }

// keepsKeys returns a function which checks that no key has been evicted or lost since this call.
func (s *server) keepsKeys() (check func()) {
	count, evicted := s.count(), s.Number("evicted_keys")
	return func() {
		if left, more := s.count(), s.Number("evicted_keys")-evicted; left != count || more > 0 {
			s.tr.Errorf("the data has not grown, but %d keys were evicted, and %d of %d are left", more, left, count)
		}
	}
}
