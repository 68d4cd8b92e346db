package container

import (
	"fmt"
	"slices"
	"testing"

	"sigrun/internal/testkit"
)

// TestColdKeys saves a server whose memory is full of the keys of cold values. A snapshot gathers those before it reads
// the tier.
func TestColdKeys(t *testing.T) {
	needCgroups(t)
	playAll(t, size{128 * mb, 100}, noEviction, []cell{{"save", saveOfColdKeys}, {"slow-sync", slowSyncOfColdKeys}})
}

const coldKeys = 170_000

func (tr *trial) startWithColdKeys() *server {
	s := tr.start("tier-dir tier")
	mustWrite(s.ordinary, tr, coldKeys, func(n int) [][]string {
		return [][]string{{"SET", fmt.Sprintf("%0400d", n), noise(300)}}
	})
	return s
}

func saveOfColdKeys(tr *trial) { tr.startWithColdKeys().begin(bgSave).expectSuccess() }

// slowSyncOfColdKeys lets the snapshot take ten seconds. It advances all the time, so it must not be cancelled.
func slowSyncOfColdKeys(tr *trial) {
	primary, replica := tr.startWithColdKeys(), tr.startOutside("maxmemory 0")
	primary.Run("CONFIG SET rdb-key-save-delay %d", 10_000_000/coldKeys)
	replica.ReplicaOf(primary.Port)
	replica.Await("the end of the first attempt", func() bool {
		return replica.Field("master_link_status") == "up" || primary.Number("sync_full") > 1
	})
	if syncs, keys := primary.Number("sync_full"), replica.Do("DBSIZE").Int(); syncs != 1 || keys != coldKeys {
		tr.Fatalf("the replica has %d keys after %d full syncs, want %d after one", keys, syncs, coldKeys)
	}
}

// TestColdReads reads large cold values from a server whose memory is full of values that cannot go to the tier. A
// share of so large a limit is more than the room.
func TestColdReads(t *testing.T) {
	needCgroups(t)
	playAll(t, size{1024 * mb, 100}, noEviction, []cell{{"at-once", coldReadsAtOnce}})
}

func coldReadsAtOnce(tr *trial) {
	const large, readers = 200, 100
	s := tr.start("tier-dir tier", "tier-min-value-size 100kb", "value-compression no")
	mustWrite(s.ordinary, tr, large, func(n int) [][]string { return [][]string{{"SET", keyOf(n), noise(mb)}} })
	for n, full := large, false; !full; n += 100 {
		sets := times(100, func(i int) []string { return []string{"SET", keyOf(n + i), noise(10_000)} })
		full = slices.ContainsFunc(s.ordinary.Pipeline(sets...), testkit.Reply.IsError)
	}
	var clients []*testkit.Client
	for range readers {
		clients = append(clients, s.connect())
	}
	for round := range 20 {
		for i, c := range clients {
			c.Send("GETRANGE", keyOf((round*readers+i)%large), "0", "9")
		}
		for _, c := range clients {
			if reply, err := c.Receive(); err != nil || len(reply.Text) != 10 {
				tr.Fatalf("GETRANGE = %q, %v; want ten bytes", reply.Text, err)
			}
		}
	}
}
