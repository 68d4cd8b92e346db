package migratecmd_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// peakResident is the largest resident size of s so far, in bytes.
func peakResident(t *testing.T, s *testkit.Server) (size int) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.Pid))
	testkit.NoError(t, err)
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	_, err = fmt.Sscan(rest, &size)
	testkit.NoError(t, err)
	return size << 10
}

func TestLargeValueIsCopiedOnce(t *testing.T) {
	testkit.Slow(t)
	const size = 64 << 20
	wantOneCopy := func(name string, s *testkit.Server, run func() testkit.Reply) {
		before := peakResident(t, s)
		if reply := run(); reply.IsError() {
			t.Fatalf("%s: %s", name, reply.Text)
		}
		if growth := peakResident(t, s) - before; growth > size*3/2 {
			t.Errorf("%s used %.1f times the size of the value, want at most 1.5", name, float64(growth)/size)
		}
	}
	startWithHash := func() (*testkit.Server, *testkit.Client) {
		s := testkit.StartSigrun(t, "--rdbcompression", "no")
		c := s.Dial(t)
		c.MustDo("EVAL", "for i = 1, 8192 do server.call('HSET', 'k', i, ARGV[1]) end", "0",
			strings.Repeat("x", size/8192))
		return s, c
	}

	s, c := startWithHash()
	wantOneCopy("DUMP", s, func() testkit.Reply { return c.Do("DUMP", "k") })

	s, c = startWithHash()
	target := testkit.StartSigrun(t)
	wantOneCopy("MIGRATE", s, func() testkit.Reply { return migrateTo(c, target, "KEYS", "k") })

	c.MustDo("CONFIG", "SET", "rdbcompression", "yes")
	c.MustDo("SETRANGE", "k", fmt.Sprint(size), "x")
	target = testkit.StartSigrun(t)
	wantOneCopy("RESTORE", target, func() testkit.Reply { return migrateTo(c, target, "COPY", "KEYS", "k") })
	if target.Dial(t).MustDo("DUMP", "k").Text != c.MustDo("DUMP", "k").Text {
		t.Error("the restored string differs")
	}
}
