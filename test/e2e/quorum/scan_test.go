package quorum

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/test/harness"
)

// scan is a client's pass with one of the scan commands.
type scan struct {
	command []string
	cursor  string
	seen    map[string]int // how often each element has come
}

// step makes one call, and reports whether the pass goes on.
func (s *scan) step(t *testing.T, n *harness.Node) bool {
	reply := n.Do(slices.Concat(s.command, []string{s.cursor, "MATCH", "*element*"})...)
	s.cursor = reply.Elems[0].Text
	if _, err := strconv.ParseUint(s.cursor, 10, 53); err != nil {
		t.Fatalf("%s: a double cannot hold the cursor %s", s.command, s.cursor)
	}
	for _, text := range reply.Elems[1].Texts() {
		if strings.Contains(text, "element") {
			s.seen[text]++
		}
	}
	return s.cursor != "0"
}

func (s *scan) finish(t *testing.T, n *harness.Node) {
	for s.step(t, n) {
	}
}

func newScans() (scans []*scan) {
	for _, line := range []string{"SCAN", "HSCAN {a}hash", "SSCAN {a}set", "ZSCAN {a}zset", "PHSCAN {a}paths p"} {
		scans = append(scans, &scan{command: strings.Fields(line), cursor: "0", seen: map[string]int{}})
	}
	return scans
}

// With cluster-enabled, so many keys in one slot also have positions that leave no room for the tag.
func TestScansMissNothingAcrossAHandover(t *testing.T) {
	const elements = 3000
	const fill = `for i = 1, ARGV[1] do
		local name = '{a}element' .. i
		redis.call('SET', name, 1)
		redis.call('HSET', '{a}hash', name, 1)
		redis.call('SADD', '{a}set', name)
		redis.call('ZADD', '{a}zset', 1, name)
		redis.call('PHSET', '{a}paths', 'p', 'FIELDS', 1, name, 1)
	end`
	t.Parallel()
	for _, setting := range []string{"cluster-enabled no", "cluster-enabled yes"} {
		t.Run(setting, func(t *testing.T) {
			t.Parallel()
			k := harness.Sigrun.With(setting)
			g := harness.StartGroup(t, k.With("io-threads 1"), k.With("io-threads 16"), k.With("io-threads 16"))
			old := g.Leader()
			old.Do("EVAL", fill, "1", "{a}", strconv.Itoa(elements))
			for _, s := range newScans() {
				s.finish(t, old.Node)
				if len(s.seen) != elements || slices.Max(slices.Collect(maps.Values(s.seen))) > 1 {
					t.Errorf("%s under one leader repeats elements, or finds only %d", s.command, len(s.seen))
				}
			}

			scans := newScans()
			for _, s := range scans {
				for len(s.seen) < elements/2 {
					s.step(t, old.Node)
				}
			}
			old.AwaitReply("FAILOVER", "+OK")
			old.AwaitField("role", "slave")
			for _, s := range scans {
				s.finish(t, g.Leader().Node)
				if len(s.seen) != elements {
					t.Errorf("%s finds %d of %d elements", s.command, len(s.seen), elements)
				}
			}
		})
	}
}
