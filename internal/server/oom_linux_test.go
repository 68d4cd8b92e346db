package server

import (
	"os"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// TestOOMScore checks that oom-score-adj sets the kernel's score, and that turning it off restores the original score.
func TestOOMScore(t *testing.T) {
	s := testkit.StartSigrun(t, "--oom-score-adj", "relative", "--oom-score-adj-values", "7 8 9")
	c := s.Dial(t)
	path := "/proc/" + c.Info("process_id") + "/oom_score_adj"
	score := func() int {
		b, err := os.ReadFile(path)
		testkit.NoError(t, err)
		n, err := strconv.Atoi(strings.TrimSpace(string(b)))
		testkit.NoError(t, err)
		return n
	}
	with := score()
	c.MustDo("CONFIG", "SET", "oom-score-adj", "no")
	base := score()
	if with != base+7 {
		t.Errorf("relative score = %d, want %d", with, base+7)
	}
	c.MustDo("CONFIG", "SET", "oom-score-adj", "absolute", "oom-score-adj-values", "500 600 0")
	if got := score(); got != 500 {
		t.Errorf("%d, want 500", got)
	}
	c.MustDo("REPLICAOF", "127.0.0.1", "0")
	if got := score(); got != 600 {
		t.Errorf("%d as a replica, want 600", got)
	}
	c.MustDo("REPLICAOF", "NO", "ONE")
	if got := score(); got != 500 {
		t.Errorf("%d after the promotion, want 500", got)
	}
}
