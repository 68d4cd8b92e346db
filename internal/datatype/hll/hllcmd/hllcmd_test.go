package hllcmd_test

import (
	"fmt"
	"testing"

	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/datatype/hll/hllcmd"
	"sigrun/internal/datatype/keycmd"
	"sigrun/internal/datatype/stringcmd"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit"
)

func newRig(t testing.TB) *cmdtest.Rig {
	r := cmdtest.New(t, hllcmd.Handlers(), stringcmd.Handlers(), keycmd.Handlers())
	r.Ctx.Settings.Limits = &value.Limits{HLLSparse: 3000}
	return r
}

func TestScripts(t *testing.T) { cmdtest.Scripts(t, "testdata", newRig) }

// fill adds n elements to k.
func fill(r *cmdtest.Rig, k string, n int) {
	line := []string{"pfadd", k}
	for i := range n {
		line = append(line, fmt.Sprint("element:", i))
	}
	r.Do(line...)
}

// TestAllocs checks that the commands do not allocate.
func TestAllocs(t *testing.T) {
	r := newRig(t)
	fill(r, "sparse", 300)
	fill(r, "dense", 20000)
	cmdtest.Allocs(t, r,
		"pfadd sparse element:1 element:2",
		"pfadd dense element:1 element:2",
		"pfcount sparse",
		"pfcount dense",
		"pfcount dense sparse nope",
		"pfmerge sparse2 sparse nope",
		"pfmerge dense2 dense sparse",
		"pfmerge dense2 dense",
	)
}

// TestMergeInPlace compares the in-place merge of a few dense values with the general path, which an extra sparse
// source forces.
func TestMergeInPlace(t *testing.T) {
	r := newRig(t)
	for i, n := range []int{20000, 30000, 40000} {
		fill(r, fmt.Sprint("dense", i), n)
		for j := range 100 {
			r.Do("pfadd", fmt.Sprint("dense", i), fmt.Sprint("own:", i, j))
		}
	}
	fill(r, "sparse", 10)
	for _, sources := range []string{
		"", "dense1", "dense1 dense2", "dense0 dense1", "to dense2", "dense2 dense2 nope",
	} {
		r.Line("del to like")
		r.Line("pfmerge to dense0")
		r.Line("pfmerge like dense0")
		if got := r.Line("pfmerge to " + sources); got != "+OK\r\n" {
			t.Fatalf("PFMERGE = %q, want OK", got)
		}
		r.Line("pfmerge like sparse " + sources)
		if r.Do("get", "to") != r.Do("get", "like") {
			t.Errorf("merging %q gives other registers", sources)
		}
	}
}

// TestDenseSize wants a dense value to take the memory that it needs.
func TestDenseSize(t *testing.T) {
	r := newRig(t)
	fill(r, "k", 20000)
	r.Line("pfmerge merged k")
	for _, k := range []string{"k", "merged"} {
		if got := r.Do("strlen", k); got != ":12304\r\n" {
			t.Errorf("STRLEN %s = %q, want 12304", k, got)
		}
	}
	if used := r.Keyspace().UsedFor(offheap.Values); used > 2*16<<10 {
		t.Errorf("two values take %d bytes, want at most 32 KiB", used)
	}
}

// TestSIMD wants one answer where a real server gives two: an error and the state.
func TestSIMD(t *testing.T) {
	if got, want := newRig(t).Line("pfdebug simd maybe"), "-ERR Argument must be ON or OFF\r\n"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestSelfTest(t *testing.T) {
	testkit.Long(t, "counts a million elements")
	if got := newRig(t).Line("pfselftest"); got != "+OK\r\n" {
		t.Errorf("PFSELFTEST = %q, want OK", got)
	}
}
