package badinput

import (
	"maps"
	"math"
	"math/big"
	"slices"
	"strconv"
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/testkit"
)

// integerEdges returns the integers around ±2^n for each n of bits.
func integerEdges(bits ...uint) (edges []string) {
	for _, n := range bits {
		power := new(big.Int).Lsh(big.NewInt(1), n)
		below := new(big.Int).Sub(power, big.NewInt(1))
		edges = append(edges, power.String(), below.String(), "-"+power.String(), "-"+below.String())
	}
	return edges
}

// extremes are the edges of the types that a number may be parsed into.
var extremes = append(integerEdges(0, 31, 32, 62, 63, 64),
	"", "0.5", "5e-324", "1.7e308", "-1.7e308", "1e4932", "inf", "-inf", "nan")

// reloadScript fails if the value under sampleKey cannot be loaded from its own dump.
const reloadScript = `local dump = server.call('DUMP', 'k')
return dump and server.call('RESTORE', 'k', 0, dump, 'REPLACE')`

// try runs each call on a fresh sample. A call that fails must leave the value as it was,
// and one that succeeds must leave a value that can be loaded again.
func (r *rig) try(sample string, calls []call) {
	setup := lines("RESET; DEL k;" + sample)
	digest := []string{"DEBUG", "DIGEST-VALUE", sampleKey}
	var batch [][]string
	for _, c := range calls {
		batch = append(batch, setup...)
		batch = append(batch, atOnce(digest, c.line(), digest, []string{"EVAL", reloadScript, "0"})...)
	}
	replies := r.Pipeline(batch...)
	for i, c := range calls {
		exec := replies[(i+1)*len(batch)/len(calls)-1]
		if exec.IsError() { // refused before it ran
			continue
		}
		before, reply, after, reload := exec.Elems[0], exec.Elems[1], exec.Elems[2], exec.Elems[3]
		if reply.IsError() && before.Elems[0].Text != after.Elems[0].Text {
			r.t.Errorf("%.40q changed the value and then failed: %s", c.line(), reply)
		}
		if reload.IsError() {
			r.t.Errorf("%.40q left a value that cannot be loaded: %s", c.line(), reload)
		}
	}
}

// withExtremes varies the values of calls: each argument alone, since the table calls some
// numbers strings, and neighbouring numbers together, since they often form a range.
func withExtremes(calls []call) (varied []call) {
	pairs := append(integerEdges(63)[1:3], "-1")
	for _, c := range calls {
		done := map[*command.Arg]bool{}
		for i, w := range c {
			if !w.isValue() || done[w.arg] {
				continue
			}
			done[w.arg] = true
			for _, x := range extremes {
				varied = append(varied, c.with(i, x))
				if w.arg.Name == "offset" { // may count in fields
					varied = append(varied, c.with(i, "#"+x))
				}
			}
			if !c[i-1].isValue() {
				continue
			}
			for _, x := range pairs {
				for _, y := range pairs {
					varied = append(varied, c.with(i-1, x).with(i, y))
				}
			}
		}
	}
	return varied
}

// setEncodingLimits sets every limit of the compact encodings to n.
func (r *rig) setEncodingLimits(n int) {
	r.MustDo("RESET")
	settings := r.run("CONFIG GET *-max-listpack-* *-max-intset-* stream-node-max-* hll-sparse-max-*").Texts()
	for setting := range slices.Chunk(settings, 2) {
		r.MustDo("CONFIG", "SET", setting[0], strconv.Itoa(n))
	}
}

// encodingLimits keep every value in its compact encoding, or none.
var encodingLimits = []int{math.MaxInt32, 1}

func TestExtremeNumbersDoNoHarm(t *testing.T) {
	testkit.Slow(t)
	r := start(t)
	sent := 0
	for _, spec := range r.commands() {
		calls := sampled(&r.gen, withExtremes(r.validCalls(spec)), 24)
		r.try("", calls)
		for _, limit := range encodingLimits {
			r.setEncodingLimits(limit)
			r.try(sampleFor(spec), calls)
		}
		sent += len(calls)
	}
	t.Logf("%d calls, each on a missing key and on both encodings", sent)
	r.wantNoLeak()
	r.wantPeakBelow(256 << 20)
}

// These calls name the same key again and again, and it holds each type in turn.
func TestRepeatedArgumentsAndWrongTypesDoNoHarm(t *testing.T) {
	testkit.Slow(t)
	r := start(t)
	for _, spec := range r.commands() {
		calls := r.validCalls(spec)
		for _, c := range calls {
			for i, w := range c {
				if w.isKey() {
					calls = append(calls, c.with(i, "missing"), c.with(i, "string"))
				}
			}
		}
		for _, repeats := range []int{2, 10, 300} {
			gen := generator{chance: r.gen.chance, repeats: repeats}
			calls = append(calls, gen.call(spec), gen.call(spec))
		}
		calls = sampled(&r.gen, calls, 6)
		r.try("", calls)
		for _, group := range sampled(&r.gen, slices.Sorted(maps.Keys(samples)), 9) {
			sample := samples[group]
			r.try(sample+"; DEL missing; SET string x", calls)
		}
	}
	r.wantNoLeak()
}

// A command whose memory grows faster than its input obeys proto-max-bulk-len, 1 MB here.
func TestTemporaryMemoryIsLimited(t *testing.T) {
	r := start(t)
	for length, refused := range map[string]bool{"100": false, "5000": true} {
		r.MustDo("SETRANGE", length, length, "x")
		if reply := r.Do("LCS", length, length); reply.IsError() != refused {
			t.Errorf("LCS of %s bytes = %.80s, want refused = %t", length, reply, refused)
		}
	}
}
