package clustercmd_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// With SIGRUN_TESTS=all, Redis has to pass this too.
func TestTrimSlots(t *testing.T) {
	t.Parallel()
	for _, kind := range []harness.Kind{harness.Sigrun, harness.Redis88} {
		t.Run(kind.Name, func(t *testing.T) {
			n := harness.StartCluster(t, 1, kind).Nodes[0]
			n.Run("CONFIG SET cluster-require-full-coverage no")
			n.Run("SET a 1")
			n.Run("SET b 1") // in slot 3300
			for arguments, refusal := range map[string]string{
				"SLOTS 1 1 1":        "-ERR missing ranges argument",
				"RANGES x 1 1":       "-ERR value is not an integer",
				"RANGES 0 1 1":       "-ERR invalid number of ranges",
				"RANGES 2 1 1":       "-ERR invalid number of ranges",
				"RANGES 1 1 1 1":     "-ERR invalid number of ranges",
				"RANGES 1 2 1":       "-ERR start slot number 2 is greater than end slot number 1",
				"RANGES 1 2 16384":   "-ERR Invalid or out of range slot",
				"RANGES 2 1 5 3 9":   "-ERR Slot 3 specified multiple times",
				"RANGES 1 3300 3400": "-ERR the slot 3300 is served by this node",
			} {
				n.Expect(refusal, strings.Fields("TRIMSLOTS "+arguments)...)
			}
			n.Expect(":2\r\n", "DBSIZE")
			n.Run("CLUSTER DELSLOTS 3300")
			n.Run("TRIMSLOTS RANGES 1 3300 3300")
			n.Expect(":1\r\n", "DBSIZE")
		})
	}
}

// The keys that MIGRATE has brought exist nowhere else. With SIGRUN_TESTS=all, Redis has to pass this too.
func TestTrimSlotsSparesASlotThatIsArriving(t *testing.T) {
	t.Parallel()
	for _, kind := range []harness.Kind{harness.Sigrun, harness.Redis88} {
		t.Run(kind.Name, func(t *testing.T) {
			c := harness.StartCluster(t, 2, kind, kind)
			source, target := c.Nodes[0], c.Nodes[1]
			target.Run("CLUSTER SETSLOT 3300 IMPORTING %s", source.ID)
			target.Run("ASKING")
			target.Run("SET b 1")
			target.Expect("-ERR the slot 3300 is served by this node", "TRIMSLOTS", "RANGES", "1", "0", "4000")
			target.Expect(":1\r\n", "DBSIZE")
		})
	}
}

// A standalone server has no slots, but it may load the AOF of a cluster node, or follow one.
func TestTrimSlotsInAnAOF(t *testing.T) {
	var aof []byte
	for _, line := range []string{"SET a 1", "SET b 1", "SADD {b}s 1", "TRIMSLOTS RANGES 2 0 9 3300 3300"} {
		aof = testkit.AppendCommand(aof, strings.Fields(line)...)
	}
	dir := t.TempDir()
	testkit.NoError(t, os.WriteFile(filepath.Join(dir, "appendonly.aof"), aof, 0o600))
	s := testkit.StartSigrun(t, "--dir", dir, "--appendonly", "yes")
	if left := s.Do("KEYS", "*").Texts(); !slices.Equal(left, []string{"a"}) {
		t.Errorf("keys after loading the AOF = %q, want only a", left)
	}
}
