package server

import (
	"fmt"
	"slices"
	"strconv"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// templateFields are the count and the names of the fields that the hashes below share.
const templateFields = "\x02\x02id\x04name"

// packedValues encodes a listpack with the number of template 0, and the values of hash i.
func packedValues(i int) []byte {
	lp := listpack.AppendInt(listpack.AppendInt(listpack.New(), 0), int64(i))
	return rdb.AppendString(nil, listpack.Append(lp, []byte("Ada")), nil)
}

// compactSnapshot returns a file of Redis 8.10, without a checksum. Its n hashes alternate between the two types that
// refer to a template.
func compactSnapshot(n int) []byte {
	const packRef, arrayRef = 30, 32
	file := []byte("REDIS0015\xf2\x00" + templateFields + "\xfe\x00")
	for i := range n {
		typ, body := byte(packRef), packedValues(i)
		if i%2 == 1 {
			typ, body = arrayRef, append(rdb.AppendIntString([]byte{0}, int64(i)), "\x03Ada"...)
		}
		file = append(rdb.AppendKey(file, rdb.NoMeta, typ, fmt.Append(nil, "h", i), nil), body...)
	}
	return append(file, "\xff\x00\x00\x00\x00\x00\x00\x00\x00"...)
}

func TestStartWithTheCompactHashesOfRedis810(t *testing.T) {
	const n = 30_000 // enough for several workers to load them
	// HIMPORT SET reaches the AOF as RESTORE, without a checksum.
	payload := "\x1d\x01" + templateFields + string(packedValues(n)) + "\x0f\x00" + "\x00\x00\x00\x00\x00\x00\x00\x00"
	files := map[string][]byte{
		"/dump.rdb":        compactSnapshot(n + 1),
		"/appendonlydir/b": compactSnapshot(n),
		"/appendonlydir/i": testkit.AppendCommand(nil, "RESTORE", fmt.Sprint("h", n), "0", payload, "REPLACE"),

		"/appendonlydir/appendonly.aof.manifest": []byte(baseOne + incrOne),
	}
	for _, appendOnly := range []string{"no", "yes"} {
		fsys := vfs.NewMem()
		testkit.NoError(t, fsys.MkdirAll("/appendonlydir", 0o700))
		for path, content := range files {
			testkit.NoError(t, vfs.WriteFileAtomic(fsys, path, content, 0o600))
		}
		c := client(t, startOn(t, fsys, clock.Real, "appendonly", appendOnly))
		if got := c.MustDo("DBSIZE").Int(); got != n+1 {
			t.Errorf("appendonly %s: %d keys, want %d", appendOnly, got, n+1)
		}
		for _, i := range []int{0, 1, n / 2, n - 1, n} {
			want := []string{"id", strconv.Itoa(i), "name", "Ada"}
			if got := c.MustDo("HGETALL", fmt.Sprint("h", i)).Texts(); !slices.Equal(got, want) {
				t.Errorf("appendonly %s: hash %d is %q, want %q", appendOnly, i, got, want)
			}
		}
	}
}
