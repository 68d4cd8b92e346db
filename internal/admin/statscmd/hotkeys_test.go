package statscmd_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

func number(t *testing.T, r testkit.Reply, name string) float64 {
	t.Helper()
	v, ok := r.Get(name)
	if !ok {
		t.Fatalf("no %s in %v", name, r)
	}
	n, err := strconv.ParseFloat(v.Text, 64)
	testkit.NoError(t, err)
	return n
}

func text(r testkit.Reply, name string) string {
	v, _ := r.Get(name)
	return v.Text
}

// TestHotKeys: of many keys the one that is used most comes first, with about its
// share of the calls.
func TestHotKeys(t *testing.T) {
	c := testkit.StartSigrun(t).Dial(t)
	c.Hello(3)
	c.MustDo("SELECT", "2")
	c.MustDo("SET", "hot", strings.Repeat("v", 1000))
	// These rounds give about 190 samples, so that chance cannot hide the hot key.
	const batch, rounds = 100, 1500
	for r := range rounds {
		var lines [][]string
		for i := range batch {
			if i%4 == 0 {
				lines = append(lines, []string{"GET", "hot"})
			} else {
				lines = append(lines, []string{"SET", fmt.Sprintf("k:%d", r*batch+i), "v"})
			}
		}
		c.Pipeline(lines...)
	}
	all := c.MustDo("HOTKEYS", "COUNT", "3").Elems
	if len(all) != 3 {
		t.Fatalf("got %d hot keys, want 3", len(all))
	}
	first := all[0]
	if text(first, "key") != "hot" || number(t, first, "db") != 2 || text(first, "type") != "string" ||
		number(t, first, "memory") < 1000 {
		t.Errorf("hottest key = %v, want the string hot in db 2, of at least 1000 bytes", first)
	}
	if w := number(t, first, "writes-percent"); w > 5 {
		t.Errorf("writes-percent = %v, want at most 5", w)
	}
	if n := number(t, first, "calls-per-second"); n < 100 {
		t.Errorf("calls-per-second = %v, want at least 100", n)
	}
	byTime := c.MustDo("HOTKEYS", "BY", "TIME").Elems
	if len(byTime) == 0 || number(t, byTime[0], "usec-per-second") <= 0 {
		t.Errorf("HOTKEYS BY TIME = %v, want a key with usec-per-second > 0", byTime)
	}
	if !c.MustDo("HOTKEYS", "RESET").IsOK() || len(c.MustDo("HOTKEYS").Elems) > 0 {
		t.Error("hot keys outlive RESET")
	}
	for _, bad := range []string{
		"HOTKEYS COUNT 0", "HOTKEYS COUNT", "HOTKEYS BY", "HOTKEYS BY size", "HOTKEYS RESET 1", "HOTKEYS TYPE string",
		"BIGKEYS RESET", "BIGKEYS BY CALLS", "BIGKEYS TYPE",
	} {
		if r := c.Do(strings.Fields(bad)...); !r.IsError() {
			t.Errorf("%s = %v, want an error", bad, r)
		}
	}
}

func TestBigKeys(t *testing.T) {
	c := testkit.StartSigrun(t).Dial(t)
	c.Hello(3)
	c.MustDo("DEBUG", "POPULATE", "5000")
	c.MustDo("SET", "large", strings.Repeat("v", 100_000))
	c.MustDo("SELECT", "9")
	line := []string{"SADD", "many"}
	for i := range 1000 {
		line = append(line, strconv.Itoa(i))
	}
	c.MustDo(line...)
	c.MustDo("XADD", "stream", "1-1", "f", "v")
	c.MustDo("RPUSH", "list", "a", "b")
	c.MustDo("ZADD", "zset", "1", "a")
	c.MustDo("HSET", "hash", "a", "b")
	testkit.Eventually(t, "the largest keys to be found", func() bool {
		all := c.MustDo("BIGKEYS").Elems
		return len(all) == 10 && text(all[0], "key") == "large" && number(t, all[0], "memory") >= 100_000 && number(t,
			all[0], "elements") == 100_000 &&
			text(all[1], "key") == "many" && number(t, all[1], "db") == 9
	})
	testkit.Eventually(t, "three keys to be found that have elements, the largest first", func() bool {
		all := c.MustDo("BIGKEYS", "BY", "ELEMENTS", "COUNT", "3").Elems
		return len(all) == 3 && text(all[0], "key") == "many" && number(t, all[0], "elements") == 1000
	})
	for _, kind := range []string{"set", "stream", "list", "zset", "hash"} {
		testkit.Eventually(t, "the only "+kind+" to be found", func() bool {
			all := c.MustDo("BIGKEYS", "TYPE", kind).Elems
			return len(all) == 1 && text(all[0], "type") == kind
		})
	}
	c.MustDo("DEL", "many")
	if all := c.MustDo("BIGKEYS", "TYPE", "set").Elems; len(all) != 0 {
		t.Errorf("BIGKEYS TYPE set after DEL = %v, want no keys", all)
	}
}

// TestBigKeysLongNames checks that BIGKEYS truncates long key names.
func TestBigKeysLongNames(t *testing.T) {
	c := testkit.StartSigrun(t).Dial(t)
	c.Hello(3)
	long := strings.Repeat("k", 100_000)
	c.MustDo("MSET", long, "v", long[1:], "v")
	testkit.Eventually(t, "both keys to be found", func() bool {
		all := c.MustDo("BIGKEYS").Elems
		return len(all) == 2 && text(all[0], "key") == long[:512] && number(t, all[0], "memory") >= 100_000 && number(t,
			all[0], "elements") == 1
	})
}

func TestUsersSeeOnlyTheirKeys(t *testing.T) {
	s := testkit.StartSigrun(t)
	admin, limited := s.Dial(t), s.Dial(t)
	admin.MustDo("ACL", "SETUSER", "limited", "on", "nopass", "+@all", "%R~my:*", "%W~blind:*")
	limited.MustDo("AUTH", "limited", "x")
	long := strings.Repeat("x", 2000) // names this long are stored truncated
	var uses [][]string
	for _, key := range []string{"my:", "my:" + long, "blind:", "their:", "their:" + long} {
		uses = append(uses, []string{"SET", key, "v"})
	}
	for _, name := range []string{"HOTKEYS", "BIGKEYS"} {
		testkit.Eventually(t, name+" to know all keys", func() bool {
			admin.Pipeline(uses...)
			return len(admin.MustDo(name).Elems) == len(uses)
		})
		seen := limited.MustDo(name, "COUNT", "2").Elems
		for _, entry := range seen {
			if key := text(entry, "key"); !strings.HasPrefix(key, "my:") {
				t.Errorf("%s shows %.20s, want only keys with the prefix my:", name, key)
			}
		}
		if len(seen) != 2 {
			t.Errorf("%s shows %d keys, want 2", name, len(seen))
		}
	}
	if reply := limited.Do("HOTKEYS", "RESET"); !reply.IsError() {
		t.Errorf("HOTKEYS RESET by a restricted user = %s, want an error", reply)
	}
}
