package server

import (
	"cmp"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// TestFailedReloadKeepsData checks that reloading a damaged file leaves the data unchanged, wherever the damage is.
func TestFailedReloadKeepsData(t *testing.T) {
	fsys := vfs.NewMem()
	c := client(t, startOn(t, fsys, clock.Real))
	c.MustDo("RPUSH", "list", "a", "b")
	c.MustDo("FUNCTION", "LOAD", "#!lua name=l\nserver.register_function('f', function() return 1 end)")
	before := digest(c)
	fails := func(name string, command ...string) {
		t.Helper()
		if reply := c.Do(command...); !reply.IsError() || digest(c) != before || c.Do("FCALL", "f", "0").IsError() {
			t.Fatalf("%s: %v = %v, digest %s; want an error, digest %s and f callable",
				name, command, reply, digest(c), before)
		}
	}
	fails("no file", "DEBUG", "RELOAD", "NOSAVE")
	fails("no file", "DEBUG", "LOADAOF")
	const head, key, end = "VALKEY080", "\x00\x01k\x01v", "\xff\x00\x00\x00\x00\x00\x00\x00\x00"
	for name, file := range map[string]string{
		"empty":        "",
		"version":      "VALKEY999" + key + end,
		"short":        head + key,
		"checksum":     head + key + "\xff12345678",
		"key twice":    head + key + key + end,
		"member twice": head + key + "\x02\x01s\x02\x01a\x01a" + end,
		"database":     head + key + "\xfe\x20" + key + end,
	} {
		testkit.NoError(t, vfs.WriteFileAtomic(fsys, "/dump.rdb", []byte(file), 0o600))
		fails(name, "DEBUG", "RELOAD", "NOSAVE")
		fails(name, "DEBUG", "RELOAD", "NOSAVE", "NOFLUSH")
		writeAOF(t, fsys, []byte(cmp.Or(file, "*")))
		fails(name, "DEBUG", "LOADAOF")
	}
	for _, rest := range []string{
		"garbage", "*1\r\n$4\r\nNONE\r\n", "*2\r\n$6\r\nXGROUP\r\n$4\r\nNONE\r\n", "*2\r\n$6\r\nSELECT\r\n$2\r\n99\r\n",
	} {
		writeAOF(t, fsys, []byte(head+key+end+rest))
		fails(rest, "DEBUG", "LOADAOF")
	}
	testkit.NoError(t, vfs.WriteFileAtomic(fsys, "/dump.rdb", []byte(head+key+"\xfe\x01"+key+end), 0o600))
	c.MustDo("DEBUG", "RELOAD", "NOSAVE")
	wantText(t, c.Do("GET", "k"), "v")
}
