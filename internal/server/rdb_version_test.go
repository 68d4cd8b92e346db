package server

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// fillEveryForm stores each type in each form that is saved differently, and returns the keys.
func fillEveryForm(c *testkit.Client) (keys []string) {
	c.MustDo("EVAL", `
local call, long = redis.call, string.rep('long', 5000)
call('MSET', 'text', 'v', 'int', 70000, 'long', long)
call('EXPIRE', 'text', 100000)
for _, n in ipairs{3, 600} do
	for i = 1, n do
		call('RPUSH', 'list' .. n, i, string.rep('x', i))
		call('SADD', 'ints' .. n, i % 500)
		call('SADD', 'set' .. n, i, 'm' .. i)
		call('HSET', 'hash' .. n, i, 'v' .. i)
		call('ZADD', 'zset' .. n, i / 2, i, '-inf', 'low')
		call('XADD', 'stream' .. n, i .. '-1', 'f', string.rep('x', i))
	end
	call('XGROUP', 'CREATE', 'stream' .. n, 'g', 0)
	call('XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', 2, 'STREAMS', 'stream' .. n, '>')
end
call('RPUSH', 'list600', long)
call('HEXPIRE', 'hash600', 100000, 'FIELDS', 1, 1)
call('HPERSIST', 'hash600', 'FIELDS', 1, 1)`, "0")
	for _, typ := range []string{"list", "ints", "set", "hash", "zset", "stream"} {
		keys = append(keys, typ+"3", typ+"600")
	}
	return append(keys, "text", "int", "long")
}

// TestRDBVersions: files and payloads have no type that their version lacks, and the real
// server gets the same data from them.
func TestRDBVersions(t *testing.T) {
	dir, fsys := t.TempDir(), vfs.NewMem()
	c := client(t, startOn(t, fsys, clock.Real, "maxmemory-policy", "allkeys-lfu"))
	peer := testkit.StartPeer(t, "--enable-protected-configs", "yes", "--rdb-version-check", "relaxed").Dial(t)
	peer.MustDo("CONFIG", "SET", "dir", dir)
	keys := fillEveryForm(c)
	data := func(c *testkit.Client) string {
		return fmt.Sprint(digest(c), c.MustDo("XPENDING", "stream3", "g"), c.MustDo("XPENDING", "stream600", "g"))
	}
	want := data(c)
	for version, lastType := range map[byte]byte{
		9: rdb.TypeStream, 10: rdb.TypeStream2, 11: rdb.TypeStream3, 12: rdb.TypeStream3,
	} {
		c.MustDo("CONFIG", "SET", "rdb-version", fmt.Sprint(version), "maxmemory-policy",
			[]string{"allkeys-lfu", "allkeys-lru"}[version%2])
		c.MustDo("DEBUG", "RELOAD")
		file, err := vfs.ReadFile(fsys, "/dump.rdb")
		testkit.NoError(t, errors.Join(err, os.WriteFile(filepath.Join(dir, "dump.rdb"), file, 0o600)))
		peer.MustDo("DEBUG", "RELOAD", "NOSAVE")
		if string(file[:9]) != fmt.Sprintf("REDIS%04d", version) || data(peer) != want || data(c) != want {
			t.Errorf("file %q: the peer has %s, Sigrun %s, want %s", file[:9], data(peer), data(c), want)
		}
		for _, key := range keys {
			p := c.MustDo("DUMP", key).Text
			if p[0] > lastType || p[len(p)-10] != version {
				t.Errorf("%s has type %d, version %d; want at most %d, version %d",
					key, p[0], p[len(p)-10], lastType, version)
			}
			peer.MustDo("RESTORE", key, fmt.Sprint(max(0, c.MustDo("PTTL", key).Int())), p, "REPLACE")
		}
		if data(peer) != want {
			t.Errorf("payloads of version %d: the peer has %s, want %s", version, data(peer), want)
		}
	}
}

// TestVersion81DiffersOnlyInPathHashes compares the payloads of the two versions of Valkey, and reloads a file.
func TestVersion81DiffersOnlyInPathHashes(t *testing.T) {
	fsys := vfs.NewMem()
	c := client(t, startOn(t, fsys, clock.Real))
	keys := append(fillEveryForm(c), "array")
	for _, line := range []string{
		"HEXPIRE hash3 100000 FIELDS 1 1", "XADD stream3 IDMP p i * f v", "XNACK stream3 g FAIL IDS 1 1-1",
		"ARSET array 7 v", "PHSET paths p FIELDS 1 f v",
	} {
		c.MustDo(strings.Fields(line)...)
	}
	bodies := func() (all []string) {
		for _, key := range keys {
			payload := c.MustDo("DUMP", key).Text
			all = append(all, payload[:len(payload)-10])
		}
		return all
	}
	want, wantDigest := bodies(), digest(c)
	c.MustDo("CONFIG", "SET", "rdb-version", "81")
	if !slices.Equal(bodies(), want) {
		t.Error("a payload differs")
	}
	c.MustDo("DEBUG", "RELOAD")
	file, err := vfs.ReadFile(fsys, "/dump.rdb")
	testkit.NoError(t, err)
	if string(file[:9]) != "VALKEY081" || !strings.Contains(string(file), "\x17\x05paths\x01\x01p\x01\x01f\x01v") {
		t.Errorf("the file %q lacks the path hash", file[:9])
	}
	if digest(c) != wantDigest {
		t.Error("the file holds other data")
	}
}

// TestRDBVersionTooOld checks that saving a value fails with an rdb-version too old to hold it, and works with the next
// version.
func TestRDBVersionTooOld(t *testing.T) {
	for _, x := range []struct {
		old, enough        string
		create, dump, show []string
	}{
		{"11", "12", []string{"HPEXPIREAT", "h", "40000000000000", "FIELDS", "1", "a"}, []string{"DUMP", "h"},
			[]string{"HPEXPIRETIME", "h", "FIELDS", "2", "a", "b"}},
		{"9", "10", []string{"FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() return 1 end)"},
			[]string{"FUNCTION", "DUMP"}, []string{"FCALL", "f", "0"}},
		{"13", "14", []string{"ARINSERT", "k", "a", "1"}, []string{"DUMP", "k"}, []string{"ARINFO", "k"}},
		{"14", "81", []string{"PHSET", "k", "p", "FIELDS", "1", "f", "v"}, []string{"DUMP", "k"},
			[]string{"PHGETALL", "k", "p"}},
	} {
		fsys := vfs.NewMem()
		c := client(t, startOn(t, fsys, clock.Real, "rdb-version", x.old))
		c.MustDo("DEBUG", "POPULATE", "10000") // so that the save has to be aborted midway
		c.MustDo("HSET", "h", "a", "1", "b", "2")
		c.MustDo(x.create...)
		want := c.MustDo(x.show...).String()
		if !c.Do("SAVE").IsError() || vfs.Exists(fsys, "/dump.rdb") ||
			!strings.Contains(c.Do(x.dump...).Text, "can't hold") {
			t.Errorf("version %s saved or dumped %v, want an error and no file", x.old, x.create)
		}
		c.MustDo("CONFIG", "SET", "rdb-version", x.enough)
		c.MustDo(x.dump...)
		c.MustDo("DEBUG", "RELOAD")
		if c.MustDo(x.show...).String() != want {
			t.Errorf("version %s loses %v", x.enough, x.create)
		}
	}
}

// TestHarmlessFlawsAreRepaired loads values with flaws that lose nothing, from files and
// from payloads.
func TestHarmlessFlawsAreRepaired(t *testing.T) {
	fsys := vfs.NewMem()
	c := client(t, startOn(t, fsys, clock.Real, "rdbcompression", "no"))
	for _, line := range []string{
		"XADD s 7-1 f v", "XADD s 7-2 f v", "XADD s 7-3 f v", "XGROUP CREATE s g1 0", "XGROUP CREATE s g2 0",
		"XGROUP CREATECONSUMER s g2 c1", "XGROUP CREATECONSUMER s g2 c2",
	} {
		c.MustDo(strings.Fields(line)...)
	}
	sound := c.MustDo("DUMP", "s").Text
	sound = sound[:len(sound)-10]
	payload := func(value string) string { return string(rdb.AppendDumpFooter([]byte(value), 0)) }
	for _, x := range []struct{ old, flawed, ask, want string }{
		{"\xff\x03\x07\x03", "\xff\x05\x07\x03", "XLEN s", "3"},
		{"\x02g1", "\x02g3", "XGROUP DESTROY s g2", "1"},
		{"\x02c1", "\x02c3", "XGROUP CREATECONSUMER s g2 c2", "0"},
	} {
		value := strings.Replace(sound, x.old, x.flawed, 1)
		file := "VALKEY080" + value[:1] + "\x01s" + value[1:] + "\xff" + strings.Repeat("\x00", 8)
		testkit.NoError(t, vfs.WriteFileAtomic(fsys, "/dump.rdb", []byte(file), 0o600))
		for _, load := range [][]string{
			{"RESTORE", "s", "0", payload(value), "REPLACE"}, {"DEBUG", "RELOAD", "NOSAVE"},
		} {
			c.MustDo(load...)
			if got := c.MustDo(strings.Fields(x.ask)...); value == sound || fmt.Sprint(got.Int()) != x.want {
				t.Errorf("%s after %s = %v, want %s from a flawed value", x.ask, load[0], got, x.want)
			}
		}
	}
	if !c.Do("RESTORE", "twice", "0", payload(strings.Replace(sound, "\x02g1", "\x02g2", 1))).IsError() {
		t.Error("RESTORE accepted two consumer groups with the same name")
	}
}

// TestPayloadVersionOfTool checks that RESTORE accepts a Redis-only type even if a tool has labelled the payload with
// another RDB version.
func TestPayloadVersionOfTool(t *testing.T) {
	c := client(t, startOn(t, vfs.NewMem(), clock.Real, "rdb-version", "12"))
	c.MustDo("HSETEX", "h", "EX", "100000", "FIELDS", "1", "f", "v")
	p, want := []byte(c.MustDo("DUMP", "h").Text), c.MustDo("HPEXPIRETIME", "h", "FIELDS", "1", "f").String()
	c.MustDo("DEBUG", "SET-SKIP-CHECKSUM-VALIDATION", "1")
	for _, version := range []byte{6, 11, 80} {
		p[len(p)-10] = version
		c.MustDo("RESTORE", "h", "0", string(p), "REPLACE")
		if got := c.MustDo("HPEXPIRETIME", "h", "FIELDS", "1", "f").String(); got != want {
			t.Errorf("version %d: %s, want %s", version, got, want)
		}
	}
}
