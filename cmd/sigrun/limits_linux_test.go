//go:build !race

// The race detector needs terabytes of address space.

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

func TestLimitedAddressSpace(t *testing.T) {
	// In a build with cgo each thread takes addresses for a stack and a C heap.
	wrapper := append([]string{"env", "GOMAXPROCS=2", "MALLOC_ARENA_MAX=1"}, ulimit("-v 3000000")...)
	c := testkit.StartSigrunUnder(t, wrapper).Dial(t)
	c.MustDo("DEBUG", "POPULATE", "10000", "key", "4000")
	c.MustDo("SET", "large", strings.Repeat("x", 8<<20))
	c.MustDo("DEBUG", "RELOAD")
	if total := c.InfoInt("total_system_memory"); total <= 0 || total > 2<<30 {
		t.Errorf("total_system_memory = %d, want a positive value up to 2 GiB", total)
	}
}

// The descriptors of 64 loops must not be promised to clients, or the last ones would hang, and saves would fail.
func TestLoopsCountTowardsTheLimitOnOpenFiles(t *testing.T) {
	s := testkit.StartSigrunUnder(t, ulimit("-n 400"), "--io-threads", "64", "--io-threads-always-active", "no")
	testkit.Eventually(t, "the last file that the balancer opens", func() bool { return hasOpen(s.Pid, "/proc/stat") })
	c := s.Dial(t)
	maxClients := c.InfoInt("maxclients")
	for c.InfoInt("connected_clients") < maxClients {
		s.Dial(t).MustDo("PING")
	}
	refusal, err := s.Dial(t).ReceiveAny()
	testkit.NoError(t, err)
	if !strings.Contains(refusal.Text, "max number of clients") {
		t.Errorf("one client too many got %q, want a maxclients error", refusal.Text)
	}
	c.MustDo("SAVE")
}

func hasOpen(pid int, path string) bool {
	links, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid)) // the pattern is valid
	return slices.ContainsFunc(links, func(link string) bool {
		target, _ := os.Readlink(link) // the descriptor may have been closed since
		return target == path
	})
}
