package setcmd_test

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/datatype/keycmd"
	"sigrun/internal/datatype/set/setcmd"
	"sigrun/internal/datatype/stringcmd"
	"sigrun/internal/storage/value"
	"sigrun/internal/testkit"
)

func newRig(t testing.TB) *cmdtest.Rig {
	r := cmdtest.New(t, setcmd.Handlers(), stringcmd.Handlers(), keycmd.Handlers())
	r.Ctx.Settings.Limits = &value.Limits{SetInts: 512, SetEntries: 128, SetValue: 64}
	return r
}

func TestScripts(t *testing.T) { cmdtest.Scripts(t, "testdata", newRig) }

// texts runs a command and returns the strings in its reply, including the nested ones of a scan.
func texts(t testing.TB, r *cmdtest.Rig, words ...string) (all []string) {
	t.Helper()
	reply := r.Ask(t, words...)
	if reply.IsError() {
		t.Fatalf("%v: %v", words, reply)
	}
	for _, e := range reply.Elems {
		if e.Kind == testkit.Array {
			for _, e := range e.Elems {
				all = append(all, e.Text)
			}
			continue
		}
		all = append(all, e.Text)
	}
	return all
}

func members(prefix string, n int) (all []string) {
	for i := range n {
		all = append(all, prefix+strconv.Itoa(i))
	}
	return all
}

func sadd(t testing.TB, r *cmdtest.Rig, key string, members []string) {
	t.Helper()
	got, want := r.Do(append([]string{"sadd", key}, members...)...), fmt.Sprintf(":%d\r\n", len(members))
	if got != want {
		t.Fatalf("SADD = %q, want %d", got, len(members))
	}
}

// TestPopEffects checks that SPOP on a large set propagates SREMs of bounded size that remove exactly the popped
// members.
func TestPopEffects(t *testing.T) {
	r := newRig(t)
	for _, n := range []int{1, 100, 1023, 1024, 1025, 2100, 2999} {
		r.Do("del", "s")
		all := members("m", 3000)
		sadd(t, r, "s", all)
		popped := texts(t, r, "spop", "s", strconv.Itoa(n))
		if r.Ctx.Tx.Changes() != n {
			t.Errorf("SPOP counts %d changes, want %d", r.Ctx.Tx.Changes(), n)
		}
		var propagated []string
		for _, line := range r.Effects() {
			words := strings.Fields(line)
			if words[0] != "SREM" || words[1] != "s" || len(words) > 2+1024 {
				t.Fatalf("spop %d: effect %.60s, want SREM s with at most 1024 members", n, line)
			}
			propagated = append(propagated, words[2:]...)
		}
		if !slices.Equal(popped, propagated) || len(popped) != n {
			t.Errorf("%d popped, %d propagated, want the same %d members", len(popped), len(propagated), n)
		}
		left := append(texts(t, r, "smembers", "s"), popped...)
		slices.Sort(left)
		slices.Sort(all)
		if !slices.Equal(left, all) {
			t.Errorf("spop %d: popped and remaining members do not add up to the set", n)
		}
	}
}

// TestRandomIsFair draws from each form, in each way, and wants every member
// drawn about equally often.
func TestRandomIsFair(t *testing.T) {
	r := newRig(t)
	sadd(t, r, "intset", members("", 20))
	sadd(t, r, "listpack", members("m", 20))
	sadd(t, r, "hashtable", append(members("m", 19), strings.Repeat("x", 65)))
	for _, key := range []string{"intset", "listpack", "hashtable"} {
		if got := r.Do("object", "encoding", key); !strings.Contains(got, key) {
			t.Fatalf("OBJECT ENCODING = %q, want %s", got, key)
		}
		for _, count := range []string{"", "-5", "3", "15"} {
			drawn := map[string]int{}
			total := 0
			for total < 20*1000 {
				words := []string{"srandmember", key}
				if count == "" {
					drawn[r.Ask(t, words...).Text]++
					total++
					continue
				}
				found := texts(t, r, append(words, count)...)
				if count[0] != '-' && len(slices.Compact(slices.Sorted(slices.Values(found)))) != len(found) {
					t.Fatalf("%s %s: got %q, want distinct members", key, count, found)
				}
				for _, m := range found {
					drawn[m]++
				}
				total += len(found)
			}
			for m, n := range drawn {
				if n < 800 || n > 1200 { // six standard deviations and more
					t.Errorf("%s %s: %q drawn %d times, not about 1000", key, count, m, n)
				}
			}
			if len(drawn) != 20 {
				t.Errorf("%s %s: %d of 20 drawn", key, count, len(drawn))
			}
		}
	}
}

// TestSampleOfLarge draws few and many of a large set.
func TestSampleOfLarge(t *testing.T) {
	r := newRig(t)
	sadd(t, r, "s", members("m", 5000))
	for _, n := range []int{1, 100, 1600, 1700, 4999, 5000, 6000} {
		found := texts(t, r, "srandmember", "s", strconv.Itoa(n))
		distinct := slices.Compact(slices.Sorted(slices.Values(found)))
		if len(distinct) != min(n, 5000) || len(found) != len(distinct) {
			t.Errorf("got %d members, %d distinct, want %d of both", len(found), len(distinct), min(n, 5000))
		}
	}
	if found := texts(t, r, "srandmember", "s", "-7000"); len(found) != 7000 {
		t.Errorf("got %d members, want 7000", len(found))
	}
	if got := r.Do("srandmember", "none", "-1000000000"); got != "-ERR value is out of range\r\n" {
		t.Errorf("got %.40q, want the out-of-range error", got)
	}
}

// TestScanGrowing scans a set that grows and shrinks meanwhile, from small to
// large forms, and wants all that stays to be seen.
func TestScanGrowing(t *testing.T) {
	for _, start := range []int{300, 3000} {
		r := newRig(t)
		stay := members("stay", start)
		sadd(t, r, "s", stay)
		seen := map[string]bool{}
		cursor, added := "0", 0
		for {
			reply := r.Ask(t, "sscan", "s", cursor, "count", "20")
			for _, e := range reply.Elems[1].Elems {
				seen[e.Text] = true
			}
			cursor = reply.Elems[0].Text
			if cursor == "0" {
				break
			}
			if n, err := strconv.ParseUint(cursor, 10, 64); err != nil || n >= 1<<53 {
				t.Fatalf("cursor = %s, want a number below 2^53", cursor)
			}
			for range 50 {
				if added < 20_000 {
					r.Do("sadd", "s", "new"+strconv.Itoa(added))
				}
				added++
			}
			for i := range 25 {
				r.Do("srem", "s", "new"+strconv.Itoa(added-40+i))
			}
		}
		for _, m := range stay {
			if !seen[m] {
				t.Fatalf("%s of %d was not seen", m, start)
			}
		}
	}
}

// TestAllocs checks that the hot commands do not allocate.
func TestAllocs(t *testing.T) {
	r := newRig(t)
	sadd(t, r, "ints", members("", 100))
	sadd(t, r, "pack", members("m", 100))
	sadd(t, r, "table", members("m", 1000))
	sadd(t, r, "other", members("m1", 1000))
	cmdtest.Allocs(t, r,
		"sadd ints 5", "sadd pack m5", "sadd table m5", "sismember ints 5", "sismember pack m5", "sismember table m5",
		"smismember table m5 m6 x", "scard table", "smembers pack", "smembers table", "srandmember ints",
		"srandmember pack",
		"srandmember table", "sinter table other", "sintercard 2 table other", "sscan table 0", "srem table nope",
		"sunion ints ints", "sdiff table other", "smove table other nope",
	)
	var turns [][][]byte
	for _, line := range []string{
		"sadd ints 123456", "srem ints 123456", "sadd pack 123456", "srem pack 123456", "sadd table 123456",
		"srem table 123456",
		"sadd new x", "srem new x", "sadd new x", "spop new",
	} {
		turns = append(turns, bytes.Fields([]byte(line)))
	}
	t.Run("add and remove", func(t *testing.T) {
		testkit.Allocs(t, 0, func() {
			for _, argv := range turns {
				r.Run(argv)
			}
		})
	})
}
