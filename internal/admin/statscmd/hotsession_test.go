package statscmd_test

import (
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func report(n *harness.Node) testkit.Reply { return n.Run("HOTKEYS GET").Elems[0] }

func field(r testkit.Reply, name string) string {
	v, _ := r.Get(name)
	return testkit.Show(v)
}

func TestSessionAddsUpAllLoops(t *testing.T) {
	n := harness.Sigrun.Start(t)
	n.Run("HOTKEYS START METRICS 2 CPU NET COUNT 2")
	for range 8 {
		c := n.Dial()
		c.MustDo("GET", "a")                            // 20 bytes in, 5 out
		c.MustDo("MGET", "a", "b")                      // 28 bytes in, 14 out
		c.MustDo("SET", "c", strings.Repeat("v", 1000)) // 1,029 bytes in, 5 out
	}
	n.Run("HOTKEYS STOP")
	n.Run("GET a")

	r := report(n)
	if got, want := field(r, "by-net-bytes"), `*["c" :8272 "a" :368]`; got != want {
		t.Errorf("by bytes: %s, want %s", got, want)
	}
	if byTime, _ := r.Get("by-cpu-time-us"); len(byTime.Elems) != 4 || number(t, r, "all-commands-all-slots-us") <= 0 {
		t.Errorf("report = %s, want two keys in by-cpu-time-us and a positive total time", r)
	}
}

func TestSessionEndsByItself(t *testing.T) {
	t.Parallel()
	n := harness.Sigrun.Start(t)
	n.Run("HOTKEYS START METRICS 1 NET DURATION 1")
	n.Await("the end of the session", func() bool { return field(report(n), "tracking-active") == ":0" })
	ended := report(n)
	n.Run("GET a")
	later := report(n)
	if testkit.Show(later) != testkit.Show(ended) || number(t, ended, "collection-duration-ms") < 900 {
		t.Errorf("reports after the end: %s, then %s; want equal, covering >= 900 ms", ended, later)
	}
}

// With SIGRUN_TESTS=all, Redis has to pass this too.
func TestSessionOfSomeSlots(t *testing.T) {
	t.Parallel()
	for _, kind := range []harness.Kind{harness.Sigrun, harness.Redis88} {
		t.Run(kind.Name, func(t *testing.T) {
			n := harness.StartCluster(t, 1, kind).Nodes[0]
			for options, refusal := range map[string]string{
				"SLOTS 0":             "-ERR SLOTS count must be between 1 and 16384",
				"SLOTS 2 1":           "-ERR not enough slot numbers provided",
				"SLOTS 1 16384":       "-ERR Invalid or out of range slot",
				"SLOTS 2 1 1":         "-ERR duplicate slot number",
				"SLOTS 1 1 SLOTS 1 2": "-ERR SLOTS parameter already specified",
			} {
				n.Expect(refusal, strings.Fields("HOTKEYS START METRICS 1 NET "+options)...)
			}

			n.Run("HOTKEYS START METRICS 1 NET SLOTS 3 3300 2 1")
			n.Run("GET a")
			n.Run("GET b") // in slot 3300
			r := report(n)
			for name, want := range map[string]string{
				"selected-slots":                        "*[*[:1 :2] *[:3300]]",
				"net-bytes-all-commands-selected-slots": ":25",
				"by-net-bytes":                          `*["b" :25]`,
			} {
				if got := field(r, name); got != want {
					t.Errorf("%s is %s, want %s", name, got, want)
				}
			}
		})
	}
}

func TestHotKeysAsInValkey(t *testing.T) {
	n := harness.Sigrun.Start(t)
	n.Run("CONFIG SET hotkeys-top-k 2")
	n.Run("SELECT 3")
	var top []testkit.Reply
	n.Await("two of three keys", func() bool {
		n.Run("MGET a b c")
		known := len(n.Run("HOTKEYS").Elems)
		top = n.Run("HOTKEYS GET").Elems
		return known == 3
	})
	if len(top) != 2 || len(top[0].Elems) != 6 || field(top[0], "db") != ":3" || number(t, top[0], "qps") < 1 {
		t.Errorf("HOTKEYS GET = %v, want 2 keys, the first with 3 fields, db 3 and qps >= 1", top)
	}
}

func TestReadersMayNotStartASession(t *testing.T) {
	n := harness.Sigrun.Start(t)
	n.Run("ACL SETUSER reader on nopass ~* +@read")
	n.Run("AUTH reader x")
	n.Run("HOTKEYS COUNT 1")
	n.Expect("-NOPERM", "HOTKEYS", "START", "METRICS", "1", "CPU")
}
