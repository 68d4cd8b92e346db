package container

import (
	"fmt"
	"testing"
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
