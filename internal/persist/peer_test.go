package persist

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"testing"

	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// allTypes is a script that makes a small and a large value of each type.
const allTypes = `for _, n in ipairs{3, 2000} do for i = 1, n do
	local v = 'element ' .. i
	redis.call('APPEND', 'string' .. n, v)
	redis.call('RPUSH', 'list' .. n, v)
	redis.call('SADD', 'set' .. n, v)
	redis.call('ZADD', 'zset' .. n, i, v)
	redis.call('HSET', 'hash' .. n, v, i)
	redis.call('HSETEX', 'timed' .. n, 'EX', 100000, 'FIELDS', 1, v, i)
	redis.call('XADD', 'stream' .. n, i, 'f', v)
end end`

// TestRoundTripWithPeer passes the peer's data through an import and an export. The link
// stalls inside every large value, and the partitions are written to and saved meanwhile.
func TestRoundTripWithPeer(t *testing.T) {
	dir := t.TempDir()
	peer := testkit.StartPeer(t, "--dir", dir, "--enable-debug-command", "yes").Dial(t)
	peer.MustDo("EVAL", allTypes, "0")
	peer.MustDo("SAVE")
	want := peer.MustDo("DEBUG", "DIGEST").Text
	b, err := vfs.ReadFile(vfs.OS(dir), "dump.rdb")
	testkit.NoError(t, err)

	r := newReplica(t, vfs.NewMem(), true)
	var link []io.Reader
	for part := range slices.Chunk(b, 5000) {
		link = append(link, bytes.NewReader(part), pause(func() {
			r.do(func() { r.tx.Global().Flush(-1, false) })
			r.fill(50)
			testkit.NoError(t, r.save())
		}))
	}
	_, err = r.receive(io.MultiReader(link...), nil)
	testkit.NoError(t, err)
	r.do(func() { testkit.NoError(t, r.tx.Global().Check()) })

	_, err = r.export(ExportOptions{Version: rdb.VersionRedis72})
	same(t, "expiring fields are refused before the snapshot", errors.As(err, new(VersionError)) && r.idle(), true)
	b = r.exported(ExportOptions{Version: rdb.VersionRedis72, Upgrade: rdb.Version})
	testkit.NoError(t, vfs.WriteFileAtomic(vfs.OS(dir), "dump.rdb", b, 0o644))
	peer.MustDo("DEBUG", "RELOAD", "NOSAVE")
	same(t, "digest", peer.MustDo("DEBUG", "DIGEST").Text, want)
}
