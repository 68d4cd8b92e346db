package replication

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/test/harness"
)

// The back length of a listpack element of these sizes has two forms. Servers that load the wrong one refuse it, or
// crash when a command reads it.
var twoFormSizes = []int{1<<14 - 6, 1<<21 - 6}

// roomyListpacks makes every type keep such elements in listpacks.
var roomyListpacks = []string{
	"hash-max-listpack-value 100000", "zset-max-listpack-value 100000", "list-max-listpack-size -5",
}

var listpackReaders = []harness.Kind{
	harness.Valkey, harness.Valkey90, harness.Redis70, harness.Redis82, harness.Redis88,
}

// writeTwoForms adds an element of two forms to a key of each type, with another element behind it.
func writeTwoForms(n *harness.Node, fill string) {
	c, element := n.Client(), strings.Repeat(fill, twoFormSizes[0])
	c.MustDo("HSET", "hash", fill, element, fill+fill, "behind")
	c.MustDo("ZADD", "zset", "1", element, "2", fill)
	c.MustDo("RPUSH", "list", element, fill)
	for _, size := range twoFormSizes {
		c.MustDo("XADD", "stream", "*", "field", strings.Repeat(fill, size), "behind", fill)
	}
}

// readTwoForms walks the listpacks in both directions.
func readTwoForms(n *harness.Node) (texts []string) {
	for _, line := range []string{"HGETALL hash", "ZRANGE zset 0 -1", "ZREVRANGE zset 0 -1", "LRANGE list 0 -1"} {
		texts = append(texts, n.Run("%s", line).Texts()...)
	}
	for _, entry := range slices.Concat(n.Run("XRANGE stream - +").Elems, n.Run("XREVRANGE stream + -").Elems) {
		texts = append(texts, entry.Elems[1].Texts()...)
	}
	return texts
}

func expectTwoForms(t *testing.T, from, to *harness.Node) {
	t.Helper()
	if got, want := readTwoForms(to), readTwoForms(from); len(want) == 0 || !slices.Equal(got, want) {
		t.Errorf("%s has other elements than %s: %d and %d", to.Kind, from.Kind, len(got), len(want))
	}
}

func forEachListpackReader(t *testing.T, test func(t *testing.T, reader, sigrun harness.Kind)) {
	t.Parallel()
	for _, reader := range listpackReaders {
		t.Run(reader.Name, func(t *testing.T) {
			t.Parallel()
			harness.Need(t, reader)
			test(t, reader.With(roomyListpacks...), harness.Sigrun.With(roomyListpacks...))
		})
	}
}

func TestInteropListpacksGoBackToTheirServer(t *testing.T) {
	forEachListpackReader(t, func(t *testing.T, reader, sigrun harness.Kind) {
		n := reader.Start(t)
		for i, next := range []harness.Kind{sigrun, sigrun, reader} {
			writeTwoForms(n, string(rune('a'+i)))
			n.Run("SAVE")
			previous := n
			n = startOnCopy(t, next, previous)
			expectTwoForms(t, previous, n)
		}
	})
}

func TestInteropListpacksReachReplicas(t *testing.T) {
	forEachListpackReader(t, func(t *testing.T, reader, sigrun harness.Kind) {
		f := harness.StartFleet(t, sigrun)
		writeTwoForms(f.Primary, "a")
		replica := f.AddReplica(reader)
		f.CatchUp()
		expectTwoForms(t, f.Primary, replica)
	})
}

// The keys come from a server that pads, so Sigrun has to convert in both directions.
func TestInteropListpacksMigrate(t *testing.T) {
	forEachListpackReader(t, func(t *testing.T, reader, sigrun harness.Kind) {
		source, between, target := harness.Redis70.Start(t, roomyListpacks...), sigrun.Start(t), reader.Start(t)
		writeTwoForms(source, "a")
		for _, hop := range [][2]*harness.Node{{source, between}, {between, target}} {
			hop[0].Client().MustDo("MIGRATE", harness.Host, strconv.Itoa(hop[1].Process.Port), "", "0", "60000", "COPY",
				"KEYS", "hash", "zset", "list", "stream")
		}
		expectTwoForms(t, source, target)
	})
}
