package stringcmd_test

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/datatype/keycmd"
	"sigrun/internal/datatype/stringcmd"
)

func newRig(t testing.TB) *cmdtest.Rig {
	return cmdtest.New(t, stringcmd.Handlers(), keycmd.Handlers())
}

func TestScripts(t *testing.T) { cmdtest.Scripts(t, "testdata", newRig) }

// lines are command lines ready to run.
func lines(words ...[]string) (all [][][]byte) {
	for _, line := range words {
		var argv [][]byte
		for _, w := range line {
			argv = append(argv, []byte(w))
		}
		all = append(all, argv)
	}
	return all
}

// TestAllocs checks that the hot commands do not allocate.
func TestAllocs(t *testing.T) {
	r := newRig(t)
	r.Do("set", "old", "some text")
	a, b := strings.Repeat("abcdefgh", 40), strings.Repeat("hgfedcba", 40)
	r.Do("mset", "a", a, "b", b)
	cmdtest.Allocs(t, r,
		"get old",
		"get nope",
		"set k v",
		"set k 1",
		"set k "+a,
		"set k v ex 100",
		"set k v px 100 xx",
		"set k v keepttl",
		"setex k 100 v",
		"set k v ifne x",
		"digest a",
		"delex a ifdeq 0000000000000000",
		"increx n byint 2 ubound 1000000 ex 100 enx",
		"increx f byfloat 0.5 lbound 0 saturate",
		"incr n",
		"decrby n 1000000",
		"incrbyfloat f 0.1",
		"mget old a nope n",
		"mset x 1 y text",
		"getrange a 1 -2",
		"setrange a 5 zz",
		"getex k ex 100",
		"getset k v",
		"strlen a",
		`append empty ""`,
		"lcs a b len",
	)
}

// TestReplaysWhatRedisPropagates has the forms of SET that Redis 8.8 accepts and Valkey refuses.
func TestReplaysWhatRedisPropagates(t *testing.T) {
	r := newRig(t)
	r.Ctx.Settings.Replaying = true
	for _, line := range []string{"set k 1 ifne x nx", "set k 2 ifeq 1 xx", "set k 3 ifeq x ifeq 2"} {
		if got := r.Line(line); got != "+OK\r\n" {
			t.Errorf("%s = %q, want OK", line, got)
		}
	}
	checkGet(t, r, []byte("3"))
}

// TestSizes grows and shrinks strings across the size limit for inline values.
func TestSizes(t *testing.T) {
	r := newRig(t)
	var want []byte
	for n := 1; n < 20000; n += n/3 + 1 {
		part := strings.Repeat(string(rune('a'+n%26)), n)
		want = append(want, part...)
		if got := r.Do("append", "k", part); got != fmt.Sprintf(":%d\r\n", len(want)) {
			t.Fatalf("APPEND of %d bytes = %q, want %d", n, got, len(want))
		}
		checkGet(t, r, want)
	}
	for _, n := range []int{0, 10, 4095, 4096, 4097, 100000, 5, 4096} {
		want = append(make([]byte, 0, n+1), strings.Repeat("x", n)...)
		r.Do("set", "k", string(want))
		checkGet(t, r, want)
		want = append(want, 'y')
		r.Do("setrange", "k", strconv.Itoa(n), "y")
		checkGet(t, r, want)
	}
}

func checkGet(t *testing.T, r *cmdtest.Rig, want []byte) {
	t.Helper()
	if got := r.Do("get", "k"); got != fmt.Sprintf("$%d\r\n%s\r\n", len(want), want) {
		t.Fatalf("get of %d bytes: %.80q", len(want), got)
	}
}

// TestMaxBulk checks the limit of what APPEND and SETRANGE may make.
func TestMaxBulk(t *testing.T) {
	r := newRig(t)
	r.Ctx.Settings.MaxBulk = 10
	const tooLong = "-ERR string exceeds maximum allowed size (proto-max-bulk-len)\r\n"
	for _, step := range []struct{ line, want string }{
		{"set k 12345678", "+OK\r\n"},
		{"append k 90", ":10\r\n"},
		{"append k 1", tooLong},
		{"setrange k 9 1", ":10\r\n"},
		{"setrange k 10 1", tooLong},
		{"setrange absent 10 1", tooLong},
		{"append absent 12345678901", ":11\r\n"},
		{"lcs k k", "-ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len\r\n"},
		{"lcs k k len", "-ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len\r\n"},
	} {
		if got := r.Line(step.line); got != step.want {
			t.Errorf("%s: %q, want %q", step.line, got, step.want)
		}
	}
}

func BenchmarkLCS(b *testing.B) {
	r := newRig(b)
	r.Ctx.Settings.Events = nil
	x := make([]byte, 350)
	y := make([]byte, 350)
	source := rng.New(1)
	for i := range x {
		x[i], y[i] = 'a'+byte(source.Uint64n(26)), 'a'+byte(source.Uint64n(26))
	}
	r.Do("mset", "x", string(x), "y", string(y))
	for _, argv := range lines([]string{"lcs", "x", "y"}, []string{"lcs", "x", "y", "len"},
		[]string{"lcs", "x", "y", "idx"}) {
		b.Run(string(bytes.Join(argv, []byte("-"))), func(b *testing.B) {
			for b.Loop() {
				r.Run(argv)
			}
		})
	}
}
