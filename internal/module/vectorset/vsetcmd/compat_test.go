package vsetcmd_test

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/datatype/keycmd"
	"sigrun/internal/datatype/stringcmd"
	"sigrun/internal/module/vectorset/vsetcmd"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/moduletest"
	"sigrun/internal/testkit/scripttest"
)

var vectorSets = moduletest.Suite{
	Peer: func(t testing.TB, args ...string) *testkit.Server { return testkit.StartRedis(t, "8.8", args...) },
	Rules: []moduletest.Rule{
		{Why: "Redis spells these commands in upper case.", Same: sameArityError},
		{Commands: "VINFO", Why: "Levels and identifiers depend on chance.", Same: sameInfo},
		{Commands: "VLINKS", Why: "Levels depend on chance, and links have no order.", Same: sameLowestLevel},
		{
			Commands: "VSIM", Same: sameSimilar,
			Why: "Equal scores have no order, and last digits depend on the processor.",
		},
	},
}

func sameArityError(_ []string, peer, ours testkit.Reply) bool {
	return strings.HasPrefix(peer.Text, "ERR wrong number") && strings.EqualFold(peer.Text, ours.Text)
}

func sameInfo(_ []string, peer, ours testkit.Reply) bool {
	const elements, maxLevel, setID, maxNodeID = 18, 11, 15, 17
	if len(peer.Elems) != elements || len(ours.Elems) != elements {
		return false
	}
	for _, i := range []int{maxLevel, setID, maxNodeID} {
		peer.Elems[i] = ours.Elems[i]
	}
	return testkit.Show(peer) == testkit.Show(ours)
}

func sameLowestLevel(_ []string, peer, ours testkit.Reply) bool {
	if len(peer.Elems) == 0 || len(ours.Elems) == 0 {
		return false
	}
	return sameWords(peer.Elems[len(peer.Elems)-1], ours.Elems[len(ours.Elems)-1])
}

// sameWords ignores the order of the elements of two replies.
func sameWords(a, b testkit.Reply) bool {
	sorted := func(r testkit.Reply) (words []string) {
		for _, e := range r.Elems {
			words = append(words, testkit.Show(e))
		}
		slices.Sort(words)
		return words
	}
	return a.Kind == b.Kind && len(a.Elems) > 0 && slices.Equal(sorted(a), sorted(b))
}

func sameSimilar(args []string, peer, ours testkit.Reply) bool {
	if args[len(args)-1] != "WITHSCORES" {
		return sameWords(peer, ours)
	}
	if peer.Kind != ours.Kind || len(peer.Elems) != len(ours.Elems) {
		return false
	}
	near := func(a, b testkit.Reply) bool {
		x, _ := strconv.ParseFloat(a.Text, 64)
		y, _ := strconv.ParseFloat(b.Text, 64)
		return a.Kind == b.Kind && math.Abs(x-y) < 1e-6
	}
	scores := map[string]testkit.Reply{}
	for pair := range slices.Chunk(peer.Elems, 2) {
		scores[pair[0].Text] = pair[1]
	}
	for i := 1; i < len(ours.Elems); i += 2 {
		if !near(ours.Elems[i], peer.Elems[i]) || !near(ours.Elems[i], scores[ours.Elems[i-1].Text]) {
			return false
		}
	}
	return len(scores) > 0
}

func TestScripts(t *testing.T) {
	newRig := func(t testing.TB) *cmdtest.Rig {
		own := vsetcmd.Module.Start(nil).Handlers
		return cmdtest.NewWithRows(t, vsetcmd.Module.Specs, own, keycmd.Handlers(), stringcmd.Handlers())
	}
	scripttest.Suite{Rig: cmdtest.Player(newRig), Rules: vectorSets.Rules}.Run(t, "testdata/*.txt")
}

func uniformBlob(r moduletest.Rand, dim int) string {
	var b []byte
	for range dim {
		b = binary.LittleEndian.AppendUint32(b, math.Float32bits(float32(2*r.Float64()-1)))
	}
	return string(b)
}

func vectorAttributes(r moduletest.Rand) string {
	member := func() string {
		return moduletest.Pick(r, "0", "1", "2.5", "-3", `"x"`, `"xy"`, `"1"`, `""`, "true", "null",
			`[1,"x"]`, "[]", "{}")
	}
	return fmt.Sprintf(`{"a":%s, %q: %s}`, member(), moduletest.Pick(r, "b", "b", "c"), member())
}

func vectorFilter(r moduletest.Rand, depth int) string {
	switch n := r.IntN(8); {
	case depth == 0:
		return moduletest.Pick(r, ".a", ".a", ".b", "0", "1", "-3", "2.5", `"x"`, `'1'`, `[1, "xy"]`, " null ")
	case n == 0:
		return moduletest.Pick(r, "!", "not ", "") + "(" + vectorFilter(r, depth-1) + ")"
	}
	op := moduletest.Pick(r, strings.Fields("and or && || == == != < <= > >= in in + - * / % **")...)
	return vectorFilter(r, depth-1) + " " + op + " " + vectorFilter(r, r.IntN(depth))
}

// forRedis makes Sigrun write payloads that Redis accepts.
func forRedis(p *moduletest.Pair) { p.Ours.MustDo("CONFIG", "SET", "rdb-version", "11") }

// vectorCommand returns a random command on the set "v". add is the start of a VADD.
func vectorCommand(r moduletest.Rand, add []string, dim int, quantization string) []string {
	one := func(choices ...string) string { return moduletest.Pick(r, choices...) }
	name, other := fmt.Sprint("e", r.IntN(25)), fmt.Sprint("e", r.IntN(25))
	vadd := slices.Concat(add, []string{"FP32", uniformBlob(r, dim), name, quantization})
	query := moduletest.Pick(r, []string{"ELE", name}, []string{"FP32", uniformBlob(r, dim)})
	vsim := slices.Concat([]string{"VSIM", "v"}, query, []string{"COUNT", "50", "TRUTH"})

	return moduletest.Pick(r,
		vadd,
		slices.Concat(vadd, []string{"SETATTR", vectorAttributes(r)}),
		[]string{"VSETATTR", "v", name, one("", "junk", vectorAttributes(r), vectorAttributes(r))},
		[]string{one("VREM", "VEMB", "VGETATTR", "VISMEMBER"), "v", name},
		[]string{"VEMB", "v", name, "RAW"},
		[]string{one("VCARD", "VDIM", "VINFO", "TYPE"), "v"},
		[]string{"VRANGE", "v", one("-", "["+name, "("+name), one("+", "["+other, "("+other), one("-1", "0", "3")},
		slices.Concat(vsim, []string{"WITHSCORES"}),
		slices.Concat(vsim, []string{"FILTER", vectorFilter(r, r.IntN(4)), "WITHATTRIBS"}),
	)
}

func TestVectorSetStreams(t *testing.T) {
	vectorSets.Stream(t, 12, func(p *moduletest.Pair, r moduletest.Rand) {
		forRedis(p)
		dim := moduletest.Pick(r, 3, 5, 16, 70, 300)
		quantization := moduletest.Pick(r, "Q8", "BIN", "NOQUANT")
		add := strings.Fields(moduletest.Pick(r, "VADD v", "VADD v", "VADD v REDUCE 2"))
		for range 200 {
			p.Do(vectorCommand(r, add, dim, quantization)...)
			if r.IntN(50) == 0 {
				p.CrossRestore("v")
			}
		}
	})
}

// TestVectorSetGraphsCross has each server search and change the graph that the other built.
// Redis draws its levels by chance, so the bound leaves a wide margin.
func TestVectorSetGraphsCross(t *testing.T) {
	vectorSets.Stream(t, 1, func(p *moduletest.Pair, r moduletest.Rand) {
		forRedis(p)
		for round := range 2 {
			for range 1000 >> round {
				p.Do("VADD", "v", "FP32", uniformBlob(r, 8), fmt.Sprint(r.IntN(2000)), "M", "6", "EF", "50")
			}
			p.CrossRestore("v")
			for _, c := range []*testkit.Client{p.Peer, p.Ours} {
				right := 0
				for range 50 {
					q := uniformBlob(r, 8)
					if sameWords(c.Do("VSIM", "v", "FP32", q, "EF", "60"), c.Do("VSIM", "v", "FP32", q, "TRUTH")) {
						right++
					}
				}
				if right < 35 {
					p.T.Errorf("round %d, ours %v: %d of 50 answers are exact, want at least 35",
						round, c == p.Ours, right)
				}
			}
		}
	})
}

func TestVectorSetsReachReplicasAndFiles(t *testing.T) {
	t.Run("Sigrun", func(t *testing.T) { changeDuringSyncAndRewrite(t, testkit.StartSigrun(t), "no") })
	t.Run("Redis", func(t *testing.T) { changeDuringSyncAndRewrite(t, vectorSets.Peer(t), "yes") })
}

// changeDuringSyncAndRewrite changes a large set while a new primary rewrites its AOF and sends a snapshot to replica.
func changeDuringSyncAndRewrite(t *testing.T, replica *testkit.Server, preamble string) {
	primary := testkit.StartSigrun(t,
		"--appendonly", "yes", "--aof-use-rdb-preamble", preamble, "--repl-diskless-sync-delay", "0")
	c := primary.Dial(t)
	r := moduletest.NewRand(1)
	change := func(rounds int) {
		var commands [][]string
		for range rounds {
			vector, name := uniformBlob(r, 30), fmt.Sprint(r.IntN(900))
			commands = append(commands,
				[]string{"VADD", "v", "REDUCE", "20", "FP32", vector, name, "EF", "20", "SETATTR", vectorAttributes(r)},
				[]string{"VREM", "v", fmt.Sprint(r.IntN(3000))})
		}
		if i := slices.IndexFunc(c.Pipeline(commands...), testkit.Reply.IsError); i >= 0 {
			t.Fatalf("%q failed", commands[i])
		}
	}

	change(700)
	c.MustDo("BGREWRITEAOF")
	replica.Do("REPLICAOF", "127.0.0.1", strconv.Itoa(primary.Port))
	for range 30 {
		change(10)
	}

	c.MustDo("SET", "end", "1")
	testkit.Eventually(t, "the last write to arrive", func() bool { return replica.Do("GET", "end").Text == "1" })
	all := []string{"VSIM", "v", "FP32", uniformBlob(r, 30), "TRUTH", "COUNT", "1000", "WITHSCORES"}
	if !sameSimilar(all, replica.Do(all...), c.Do(all...)) {
		t.Error("the replica holds other data")
	}

	moduletest.AwaitInfo(t, c, "aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0")
	want := c.MustDo("DEBUG", "DIGEST").Text
	c.MustDo("DEBUG", "LOADAOF")
	if c.MustDo("DEBUG", "DIGEST").Text != want {
		t.Error("the AOF holds other data")
	}
}
