package infocmd_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"sigrun/internal/testkit"
)

// line is one line of INFO: a section title, a field, or a blank line.
type line struct{ name, value string }

func report(c *testkit.Client, sections ...string) (lines []line) {
	text := c.MustDo(append([]string{"INFO"}, sections...)...).Text
	for l := range strings.SplitSeq(strings.TrimSuffix(text, "\r\n"), "\r\n") {
		name, value, _ := strings.Cut(l, ":")
		lines = append(lines, line{name, value})
	}
	return lines
}

// absent maps the prefixes of Valkey's INFO fields that Sigrun omits to the reasons.
var absent = map[string]string{
	"used_active_time_io_thread_": "there are as many as there are loops",
	"latency_percentiles_usec_":   "TestLatencyStats looks at them, in whatever order",
	"module:":                     "the Lua engine is no module",
	"cmdstat_":                    "TestCounts compares them, in whatever order",
}

func names(lines []line) (list []string) {
	for _, l := range lines {
		left := false
		for prefix := range absent {
			left = left || strings.HasPrefix(l.name+":", prefix)
		}
		if !left {
			list = append(list, l.name)
		}
	}
	return list
}

// withoutSearch removes the search module's sections, and the blank line before them.
func withoutSearch(names []string) []string {
	if i := slices.IndexFunc(names, func(name string) bool { return strings.HasPrefix(name, "# search") }); i > 0 {
		return names[:i-1]
	}
	return names
}

// TestFields compares INFO with Valkey's: the field names, their order, and the sections that each argument selects.
func TestFields(t *testing.T) {
	peer, ours := testkit.StartPeer(t).Dial(t), testkit.StartSigrun(t).Dial(t)
	for _, c := range []*testkit.Client{peer, ours} {
		c.MustDo("CONFIG", "RESETSTAT") // the startup probe may have caused LOADING errors
		c.MustDo("SET", "k", "v", "EX", "100")
		c.Do("NOTHING")
	}
	for _, words := range [][]string{
		nil, {"default"}, {"all"}, {"ALL", "debug"}, {"server"}, {"Clients", "memory"}, {"replication", "clients"},
		{"modules"}, {"module_list"}, {"tls"}, {"cluster_info"}, {"scriptingengines"}, {"debug"}, {"keyspace", "cpu"},
		{"commandstats"}, {"errorstats", "nothing"}, {"nothing"}, {""}, {"default", "commandstats"},
	} {
		want, got := names(report(peer, words...)), names(report(ours, words...))
		if slices.Contains(words, "modules") { // the reference server has no modules loaded
			got = withoutSearch(got)
		}
		i := 0
		for i < len(got) && i < len(want) && got[i] == want[i] {
			i++
		}
		got, want = got[i:], want[i:]
		if len(got)+len(want) > 0 {
			t.Errorf("INFO %v goes on with %.3q, want %.3q", words, got[:min(len(got), 3)], want[:min(len(want), 3)])
		}
	}
}

// TestOwnSection checks that the Sigrun section appears only when requested.
func TestOwnSection(t *testing.T) {
	c := testkit.StartSigrun(t).Dial(t)
	for word, want := range map[string]bool{"default": false, "all": false, "everything": true, "sigrun": true} {
		text := c.MustDo("INFO", word).Text
		if got := strings.Contains(text, "# Sigrun\r\n"); got != want {
			t.Errorf("INFO %s tells our own section: %v, want %v", word, got, want)
		}
	}
}

func values(c *testkit.Client, sections ...string) map[string]string {
	m := map[string]string{}
	for _, l := range report(c, sections...) {
		m[l.name] = l.value
	}
	return m
}

// TestCounts compares the INFO counters with Valkey's after a fixed sequence of commands.
func TestCounts(t *testing.T) {
	counted := []string{
		"total_commands_processed", "total_error_replies", "keyspace_hits", "keyspace_misses", "expired_keys",
		"evicted_keys",
		"rdb_changes_since_last_save", "db0", "db3", "errorstat_ERR", "errorstat_WRONGPASS", "connected_clients",
		"total_connections_received",
		"role", "loading", "maxmemory_human", "maxmemory_policy", "redis_version", "server_mode", "tcp_port_is_ours",
	}
	calls := []string{"info", "set", "get", "incr", "nothing", "config|get", "client|no-evict"}
	read := func(s *testkit.Server) map[string]string {
		c := s.Dial(t)
		testkit.Eventually(t, "a single client", func() bool { return c.Info("connected_clients") == "1" })
		c.MustDo("CONFIG", "RESETSTAT")
		c.MustDo("DEBUG", "SET-ACTIVE-EXPIRE", "0")
		for _, l := range []string{
			"SET a 1", "SET b x", "GET a", "GET nokey", "INCR b", "INCR", "NOTHING", "CONFIG GET maxmemory",
			"SET c 1 PX 1", "DEBUG SLEEP 0.01",
			"GET c", "SELECT 3", "SET d 1", "MSET e 1 f 2", "CONFIG SET nothing 1", "CLIENT NO-EVICT maybe",
			"AUTH bad bad", "INFO server",
		} {
			c.Do(strings.Fields(l)...)
		}
		all := values(c, "everything")
		m := map[string]string{}
		for _, name := range counted {
			m[name] = all[name]
		}
		for _, name := range calls {
			for field := range strings.SplitSeq(all["cmdstat_"+name], ",") {
				if k, v, _ := strings.Cut(field, "="); strings.HasSuffix(k, "calls") {
					m[name+" "+k] = v
				}
			}
		}
		return m
	}
	want, got := read(testkit.StartPeer(t)), read(testkit.StartSigrun(t))
	for name, value := range want {
		if got[name] != value {
			t.Errorf("%s is %q, want %q", name, got[name], value)
		}
	}
}

// TestMemoryIsTrue fills the server and checks that the reported memory usage grows accordingly.
func TestMemoryIsTrue(t *testing.T) {
	c := testkit.StartSigrun(t).Dial(t)
	const n, size = 200_000, 100
	number := func(name string) int64 {
		v, err := strconv.ParseInt(values(c, "memory", "sigrun")[name], 10, 64)
		testkit.NoError(t, err)
		return v
	}
	c.MustDo("MEMORY", "PURGE")
	used, data := number("used_memory"), number("sigrun_data_bytes")
	c.MustDo("DEBUG", "POPULATE", strconv.Itoa(n), "key", strconv.Itoa(size))
	c.MustDo("MEMORY", "PURGE")
	grown := number("sigrun_data_bytes") - data
	if least := int64(n * (size + 10)); grown < least || grown > least*3/2 {
		t.Errorf("%d keys of %d bytes take %d bytes, want %d to %d", n, size, grown, least, least*3/2)
	}
	if extra := number("used_memory") - used - grown; extra > 4<<20 || extra < -4<<20 {
		t.Errorf("used_memory grew by %d bytes more than the data, want within 4 MiB", extra)
	}
	usage := c.MustDo("MEMORY", "USAGE", "key:150000").Int()
	if mean := grown / n; usage < mean*95/100 || usage > mean*105/100 {
		t.Errorf("MEMORY USAGE = %d, want within 5%% of the mean %d", usage, mean)
	}
	info := c.ReadInfo("memory") // one report, because clients' memory changes from call to call
	parts := info.Int(t, "used_memory_overhead") + info.Int(t, "used_memory_dataset")
	if parts != info.Int(t, "used_memory") {
		t.Errorf("overhead + dataset = %d, want used_memory = %d", parts, info.Int(t, "used_memory"))
	}
}

// TestGarbageIsNotUsed checks that the garbage of a huge request soon leaves used_memory, even on an idle server.
func TestGarbageIsNotUsed(t *testing.T) {
	c := testkit.StartSigrun(t).Dial(t)
	used := func() int64 {
		n, err := strconv.ParseInt(values(c, "memory")["used_memory"], 10, 64)
		testkit.NoError(t, err)
		return n
	}
	before := used()
	line := []string{"SADD", "s"}
	for i := range 100_000 {
		line = append(line, strconv.Itoa(i))
	}
	c.MustDo(line...)
	if n := used(); n < before+1_000_000 {
		t.Errorf("100000 members take %d bytes, want at least 1000000", n-before)
	}
	// Without a garbage collection, 6 MB would stay in use. Allow for some retained buffers.
	c.MustDo("UNLINK", "s")
	testkit.Eventually(t, "used memory to be what it was", func() bool { return used() < before+2<<20 })
}

// TestLatencyStats checks that INFO shows percentiles only for the commands that ran.
func TestLatencyStats(t *testing.T) {
	read := func(s *testkit.Server) (list []string) {
		c := s.Dial(t)
		c.MustDo("CONFIG", "SET", "latency-tracking-info-percentiles", "0 12.5 99.9 100")
		c.MustDo("CONFIG", "RESETSTAT")
		c.MustDo("SET", "k", "v")
		c.MustDo("CLIENT", "ID")
		c.Do("NOTHING")
		c.Do("GET")
		for _, l := range report(c, "latencystats") {
			words := strings.FieldsFunc(l.value, func(r rune) bool { return strings.ContainsRune("0123456789.=,", r) })
			list = append(list, l.name+" "+strings.Join(words, " "))
		}
		slices.Sort(list)
		c.MustDo("CONFIG", "SET", "latency-tracking", "no")
		return append(list, c.MustDo("INFO", "latencystats").Text)
	}
	if want, got := read(testkit.StartPeer(t)), read(testkit.StartSigrun(t)); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// INFO reuses its buffers, so a report must not inherit figures from the one before.
func TestReportsStartAfresh(t *testing.T) {
	c := testkit.StartSigrun(t).Dial(t)
	c.MustDo("ECHO", "once")
	for range 20 {
		text := c.MustDo("INFO", "everything").Text
		if !strings.Contains(text, "cmdstat_echo:calls=1,") || strings.Count(text, "# search_version\r\n") != 1 {
			t.Fatalf("INFO everything lacks the one call of ECHO or the one section of search:\n%s", text)
		}
	}
	c.MustDo("CONFIG", "RESETSTAT")
	if text := c.MustDo("INFO", "commandstats", "latencystats").Text; strings.Contains(text, "echo") {
		t.Errorf("ECHO is still there after CONFIG RESETSTAT:\n%s", text)
	}
}

// TestCycles checks that the eventloop_* fields of INFO hold real measurements.
func TestCycles(t *testing.T) {
	began := time.Now()
	c := testkit.StartSigrun(t, "--appendonly", "yes").Dial(t)
	read := func() map[string]int64 {
		m := map[string]int64{}
		for name, value := range values(c, "debug") {
			if strings.HasPrefix(name, "#") {
				continue
			}
			n, err := strconv.ParseInt(value, 10, 64)
			testkit.NoError(t, err)
			m[name] = n
		}
		return m
	}
	c.MustDo("CONFIG", "RESETSTAT")
	const least, batch = 20_000, 30
	c.MustDo("DEBUG", "SLEEP", "0.02")
	c.Pipeline(slices.Repeat([][]string{{"SET", "k", "v"}}, batch)...)
	after := read()
	if got := after["eventloop_duration_max"]; got < least || got > time.Since(began).Microseconds() {
		t.Errorf("eventloop_duration_max = %d, want between %d and the test's duration", got, least)
	}
	if got := after["eventloop_cmd_per_cycle_max"]; got < 2 || got > batch {
		t.Errorf("eventloop_cmd_per_cycle_max = %d, want 2 to %d", got, batch)
	}
	if after["eventloop_duration_aof_sum"] == 0 {
		t.Error("eventloop_duration_aof_sum = 0, want more")
	}
	testkit.Eventually(t, "crons to take time", func() bool { return read()["eventloop_duration_cron_sum"] > 0 })
	testkit.Eventually(t, "a reset to forget the longest tick", func() bool {
		c.MustDo("CONFIG", "RESETSTAT")
		return read()["eventloop_duration_max"] < least
	})
}

// INFO collects only the statistics that a section declares in needs. A section that omits some would show zeros when
// requested alone.
func TestSectionAloneHasAllItsFigures(t *testing.T) {
	c := testkit.StartSigrun(t).Dial(t)
	c.MustDo("SET", "k", "v")
	c.MustDo("WATCH", "k")
	c.Do("NO-SUCH-COMMAND")
	const sections = "clients memory stats replication cpu commandstats errorstats latencystats keyspace sigrun"
	for _, section := range strings.Fields(sections) {
		testkit.Eventually(t, "the figures of "+section, func() bool {
			all, alone := report(c, "everything"), report(c, section)
			all = all[slices.Index(all, alone[0]):]
			all = all[:slices.Index(append(all, line{}), line{})]
			isZero := func(l line) bool { return strings.Trim(l.value, "0.") == "" }
			return slices.EqualFunc(all, alone, func(a, b line) bool { return isZero(a) == isZero(b) })
		})
	}
}
