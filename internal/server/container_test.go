package server

import (
	"encoding/json"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// A process takes settings from its environment, between the config file and the
// command line, and logs lines of JSON if it is told to.
func TestEnvironment(t *testing.T) {
	for name, value := range map[string]string{
		"SIGRUN_LOG_FORMAT": "json", "SIGRUN_LOG_TIMESTAMP_FORMAT": "milliseconds", "SIGRUN_MAXMEMORY": "10%",
		"SIGRUN_HZ":               "20",
		"SIGRUN_MAXMEMORY_POLICY": "allkeys-lru", "SIGRUN_TYPO": "1", "SIGRUN_SAVE": "77 7",
	} {
		t.Setenv(name, value)
	}
	s := testkit.StartSigrun(t, "--hz", "30")
	for name, want := range map[string]string{
		"maxmemory": "10%", "hz": "30", "maxmemory-policy": "allkeys-lru", "save": "",
	} {
		if got, _ := s.Do("CONFIG", "GET", name).Get(name); got.Text != want {
			t.Errorf("%s is %q, want %q", name, got.Text, want)
		}
	}
	info := s.Dial(t).ReadInfo("memory")
	total, limit := info["total_system_memory"], info["maxmemory"]
	if len(limit) < len(total)-1 || limit == "0" {
		t.Errorf("maxmemory is %s of %s", limit, total)
	}
	s.Do("CONFIG", "SET", "maxmemory", "1")
	s.Stop()
	told := false
	for line := range strings.Lines(s.Log()) {
		var entry struct {
			PID         int
			Role, Level string
			Timestamp   string
			Message     string
		}
		d := json.NewDecoder(strings.NewReader(line))
		d.DisallowUnknownFields()
		err := d.Decode(&entry)
		if err != nil || entry.PID != s.Pid || entry.Role == "" || entry.Level == "" || len(entry.Timestamp) != 13 {
			t.Errorf("%s: %v", line, err)
		}
		told = told || strings.Contains(entry.Message, "SIGRUN_TYPO")
	}
	if !told {
		t.Errorf("nothing is told about a variable that is no setting:\n%s", s.Log())
	}
}

// One loop, which is what Valkey's default says, is one only if somebody asks for it.
func TestLoops(t *testing.T) {
	loops := func(args ...string) int { return testkit.StartSigrun(t, args...).Dial(t).InfoInt("sigrun_loops") }
	one := loops("--io-threads", "1")
	if five, all := loops("--io-threads", "5"), loops(); five != one+4 || all != one+usableCPUs()-1 {
		t.Errorf("%d loops with io-threads 1, %d with 5, %d by default", one, five, all)
	}
}

// TestThreadsAtRunTime: io-threads is taken at any time, and who wants more loops than there
// are is told when they come.
func TestThreadsAtRunTime(t *testing.T) {
	s := testkit.StartSigrun(t, "--io-threads", "2")
	c := s.Dial(t)
	for n, told := range map[string]bool{"1": false, "2": false, "9": true} {
		before := strings.Count(s.Log(), "event loops are running than io-threads")
		c.MustDo("CONFIG", "SET", "io-threads", n)
		if got := strings.Count(s.Log(), "event loops are running than io-threads") > before; got != told {
			t.Errorf("io-threads %s: told %v", n, got)
		}
	}
}
