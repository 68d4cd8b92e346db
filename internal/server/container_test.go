package server

import (
	"encoding/json"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// Settings from the environment override the config file, and the command line overrides both. The test also checks the
// JSON log format.
func TestEnvironment(t *testing.T) {
	for name, value := range map[string]string{
		"SIGRUN_LOG_FORMAT": "json", "SIGRUN_LOG_TIMESTAMP_FORMAT": "milliseconds", "SIGRUN_MAXMEMORY": "10%",
		"SIGRUN_HZ":               "20",
		"SIGRUN_MAXMEMORY_POLICY": "allkeys-lru", "SIGRUN_SAVE": "77 7",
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
		t.Errorf("maxmemory = %s, want a large share of the total %s", limit, total)
	}
	s.Do("CONFIG", "SET", "maxmemory", "1")
	s.Stop()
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
			t.Errorf("log line %s (error %v), want JSON with pid, role, level and timestamp", line, err)
		}
	}
}

// Valkey's default, io-threads 1, means one loop only if it is set explicitly. Otherwise there is a loop per CPU.
func TestLoops(t *testing.T) {
	t.Parallel()
	loops := func(args ...string) int { return testkit.StartSigrun(t, args...).Dial(t).InfoInt("sigrun_loops") }
	one := loops("--io-threads", "1")
	if five, all := loops("--io-threads", "5"), loops(); five != one+4 || all != one+usableCPUs()-1 {
		t.Errorf("%d loops with io-threads 5, %d by default; want %d and %d", five, all, one+4, one+usableCPUs()-1)
	}
}

// TestThreadsAtRunTime checks that CONFIG SET accepts io-threads, and logs a warning if it asks for more loops than are
// running.
func TestThreadsAtRunTime(t *testing.T) {
	s := testkit.StartSigrun(t, "--io-threads", "2")
	c := s.Dial(t)
	for n, told := range map[string]bool{"1": false, "2": false, "9": true} {
		before := strings.Count(s.Log(), "event loops are running than io-threads")
		c.MustDo("CONFIG", "SET", "io-threads", n)
		if got := strings.Count(s.Log(), "event loops are running than io-threads") > before; got != told {
			t.Errorf("io-threads %s: warning logged = %v, want %v", n, got, told)
		}
	}
}
