package keycmd_test

import (
	"fmt"
	"strings"
	"testing"

	"sigrun/internal/testkit"

	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/datatype/hash/hashcmd"
	"sigrun/internal/datatype/keycmd"
	"sigrun/internal/datatype/list/listcmd"
	"sigrun/internal/datatype/set/setcmd"
	"sigrun/internal/datatype/stringcmd"
	"sigrun/internal/datatype/zset/zsetcmd"
	"sigrun/internal/storage/eviction"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

func newRig(t testing.TB) *cmdtest.Rig {
	r := cmdtest.New(t,
		stringcmd.Handlers(), keycmd.Handlers(), listcmd.Handlers(), setcmd.Handlers(), zsetcmd.Handlers(),
		hashcmd.Handlers())
	r.Ctx.Settings.Limits = &value.Limits{
		ListSize: -2, HashEntries: 128, HashValue: 64, SetInts: 512, SetEntries: 128, SetValue: 64, ZSetEntries: 128,
		ZSetValue: 64,
	}
	return r
}

func TestScripts(t *testing.T) { cmdtest.Scripts(t, "testdata", newRig) }

// TestScanSeesAll scans while keys come and go: those that are there all along
// are found.
func TestScanSeesAll(t *testing.T) {
	r := newRig(t)
	const stay = 3000
	for i := range stay {
		r.Do("set", fmt.Sprintf("stay:%d", i), "v")
	}
	seen := map[string]bool{}
	cursor, calls := "0", 0
	for calls == 0 || cursor != "0" {
		reply := r.Ask(t, "scan", cursor, "match", "stay:*", "count", "7")
		cursor = reply.Elems[0].Text
		for _, key := range reply.Elems[1].Elems {
			seen[key.Text] = true
		}
		for i := range 20 { // add many keys first, then delete them
			name := fmt.Sprintf("guest:%d", calls%200*20+i)
			if calls < 200 {
				r.Do("set", name, "v")
			} else {
				r.Do("del", name)
			}
		}
		calls++
		if calls > 100*stay {
			t.Fatal("the scan doesn't end")
		}
	}
	if len(seen) != stay {
		t.Errorf("the scan saw %d permanent keys, want %d", len(seen), stay)
	}
}

// TestScanDeletesExpired checks that SCAN deletes the expired keys that it visits.
func TestScanDeletesExpired(t *testing.T) {
	r := newRig(t)
	for i := range 100 {
		r.Do("set", fmt.Sprintf("k%d", i), "v", "px", "50")
	}
	r.Do("set", "alive", "v", "px", "52")
	r.Advance(51)
	if got := testkit.Show(r.Ask(t, "scan", "0", "count", "1000")); got != `*["0" *["alive"]]` {
		t.Errorf("SCAN = %s, want cursor 0 and only the key alive", got)
	}
	if n := len(r.Effects()); n != 100 {
		t.Errorf("%d deletions in the feed, want 100", n)
	}
	if n := r.Ctx.Tx.Stats.Expired; n != 100 {
		t.Errorf("%d keys counted as expired, want 100", n)
	}
}

func TestRandomKey(t *testing.T) {
	r := newRig(t)
	for i := range 50 {
		r.Do("set", fmt.Sprintf("k%d", i), "v")
	}
	seen := map[string]bool{}
	for range 5000 {
		seen[r.Do("randomkey")] = true
	}
	if len(seen) != 50 {
		t.Errorf("RANDOMKEY returned %d distinct keys, want 50", len(seen))
	}
}

// TestMoveValues renames, copies and moves values of all sizes, across partitions
// and within them, and checks that none is lost or shared.
func TestMoveValues(t *testing.T) {
	r := newRig(t)
	for _, size := range []int{0, 1, 10, 200, 4096, 4097, 100_000} {
		for i := range 40 {
			value := strings.Repeat(string(rune('a'+i%26)), size)
			want := fmt.Sprintf("$%d\r\n%s\r\n", size, value)
			from, to := fmt.Sprintf("from%d", i), fmt.Sprintf("to%d", i*7)
			r.Do("set", from, value, "ex", "100")
			r.Do("set", to, strings.Repeat("z", 5000))
			r.Do("rename", from, to)
			r.Do("copy", to, from)
			r.Do("append", from, "changed")
			r.Do("del", from)
			r.Do("move", to, "3")
			if got := r.Do("exists", to); got != ":0\r\n" {
				t.Fatalf("%d bytes: EXISTS after MOVE = %q, want 0", size, got)
			}
			r.Select(3)
			if got := r.Do("get", to); got != want {
				t.Fatalf("%d bytes: GET = %.60q, want %.60q", size, got, want)
			}
			if got := r.Do("ttl", to); got != ":100\r\n" {
				t.Fatalf("%d bytes: TTL = %q, want 100", size, got)
			}
			r.Do("del", to)
			r.Select(0)
		}
	}
	if used := r.Keyspace().UsedFor(offheap.Values); used != 0 {
		t.Errorf("%d bytes of values leaked", used)
	}
}

// TestFrequency checks the answers under an LFU policy.
func TestFrequency(t *testing.T) {
	r := newRig(t)
	r.Keyspace().SetPolicy(eviction.AllKeysLFU, 5, 10, 1)
	r.Do("set", "k", "v")
	for _, step := range []struct{ line, want string }{
		{"object freq k", ":5\r\n"},
		{"object freq nope", "$-1\r\n"},
		{
			"object idletime k",
			"-ERR An LFU maxmemory policy is selected, idle time not tracked. Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.\r\n",
		},
		{"object idletime nope", "$-1\r\n"},
	} {
		if got := r.Line(step.line); got != step.want {
			t.Errorf("%s = %q, want %q", step.line, got, step.want)
		}
	}
	payload := "\x00\x0bhello worldP\x00\xc4\xd6\x80(8\x95\xc7\xc0"
	r.Do("restore", "r", "0", payload, "freq", "100")
	if got := r.Line("object freq r"); got != ":100\r\n" {
		t.Errorf("OBJECT FREQ after RESTORE = %q, want 100", got)
	}
}

// TestNoTouch checks which commands count as an access.
func TestNoTouch(t *testing.T) {
	r := newRig(t)
	for _, c := range []struct {
		line    string
		noTouch bool
		idle    string
	}{
		{"get k", false, ":0\r\n"},
		{"get k", true, ":100\r\n"},
		{"touch k", true, ":0\r\n"},
		{"exists k", false, ":100\r\n"},
		{"ttl k", false, ":100\r\n"},
		{"type k", false, ":100\r\n"},
		{"object encoding k", false, ":100\r\n"},
		{"dump k", false, ":0\r\n"},
	} {
		r.Do("set", "k", "v")
		r.Advance(100_000)
		if c.noTouch {
			r.Mode = keyspace.NoTouch
		}
		r.Line(c.line)
		r.Mode = keyspace.Client
		if got := r.Line("object idletime k"); got != c.idle {
			t.Errorf("idle time after %s (no touch: %v) = %q, want %q", c.line, c.noTouch, got, c.idle)
		}
		r.Do("del", "k")
	}
}

func TestOnlyChangesRenewAKeyUnderLRM(t *testing.T) {
	r := newRig(t)
	r.Keyspace().SetPolicy(eviction.AllKeysLRM, 5, 10, 1)
	for line, idle := range map[string]string{
		"get k": ":100", "touch k": ":100", "set k 2 nx": ":100", "persist k": ":100", "copy k other": ":100",
		"set k 2": ":0", "incr k": ":0", "append k 2": ":0", "expire k 1000": ":0",
	} {
		r.Do("set", "k", "1")
		r.Advance(100_000)
		r.Line(line)
		if got := r.Line("object idletime k"); got != idle+"\r\n" {
			t.Errorf("after %s the idle time is %q, want %s", line, got, idle)
		}
	}
}

// TestKeepExpired checks that a server that keeps expired keys, such as a
// replica, stores a time that has passed instead of deleting.
func TestKeepExpired(t *testing.T) {
	r := newRig(t)
	r.Do("set", "k", "v")
	r.Keyspace().KeepExpired(true)
	if got := r.Do("pexpireat", "k", "-5"); got != ":1\r\n" {
		t.Errorf("PEXPIREAT = %q, want 1", got)
	}
	if got := r.Effects(); len(got) != 1 || got[0] != "pexpireat k -5" {
		t.Errorf("effects = %q, want only pexpireat k -5", got)
	}
	if got := r.Do("get", "k"); got != "$-1\r\n" || len(r.Effects()) != 0 {
		t.Errorf("GET = %q with effects %q, want nil and none", got, r.Effects())
	}
	r.Keyspace().KeepExpired(false)
	r.Do("get", "k")
	if len(r.Effects()) != 1 {
		t.Error("the key is not deleted")
	}
}

// TestDumpRules checks the settings about payloads.
func TestDumpRules(t *testing.T) {
	r := newRig(t)
	long := strings.Repeat("a", 100)
	r.Do("set", "k", long)
	r.Ctx.Settings.Dump.Plain = true
	dump := r.Ask(t, "dump", "k").Text
	if !strings.Contains(dump, long) {
		t.Errorf("DUMP = %q, want an uncompressed value", dump)
	}
	broken := dump[:len(dump)-1] + "?"
	if got := r.Do("restore", "l", "0", broken); got != "-ERR DUMP payload version or checksum are wrong\r\n" {
		t.Errorf("RESTORE with a wrong checksum = %q, want the checksum error", got)
	}
	r.Ctx.Settings.Dump.SkipChecksum = true
	if got := r.Do("restore", "l", "0", broken); got != "+OK\r\n" {
		t.Errorf("RESTORE with SkipChecksum = %q, want OK", got)
	}
	for _, damaged := range []string{"\x00\x20abc", "\x01\x02\x01a", "\xfe", "\x00"} {
		if got := r.Do("restore", "l", "0", damaged+dump[len(dump)-10:], "replace"); got != "-ERR Bad data format\r\n" {
			t.Errorf("RESTORE of %q = %q, want Bad data format", damaged, got)
		}
	}
	if got := r.Ask(t, "get", "l").Text; got != long {
		t.Errorf("a damaged payload replaced the value by %q", got)
	}
}

// FuzzRestore feeds payloads to RESTORE with checksum validation off.
func FuzzRestore(f *testing.F) {
	f.Add([]byte("\x00\x0bhello worldP\x00\xc4\xd6\x80(8\x95\xc7\xc0"))
	f.Add([]byte(
		"\x00\xc3\x12C\xe8\x01aa\xe0\xff\x00\xe0\xff\x00\xe0\xff\x00\xe0\xc3\x00\x01aaP\x00I\xe8\xdbJ\xca\xd3\xf9\xc8"))
	f.Fuzz(func(t *testing.T, payload []byte) {
		r := newRig(t)
		r.Ctx.Settings.Dump.SkipChecksum = true
		if r.Do("restore", "k", "0", string(payload)) != "+OK\r\n" {
			return
		}
		value := r.Do("get", "k")
		again := r.Ask(t, "dump", "k").Text
		if got := r.Do("restore", "k2", "0", again); got != "+OK\r\n" {
			t.Fatalf("RESTORE of our own DUMP = %q, want OK", got)
		}
		if got := r.Do("get", "k2"); got != value {
			t.Fatalf("value after DUMP and RESTORE = %.100q, want %.100q", got, value)
		}
	})
}
