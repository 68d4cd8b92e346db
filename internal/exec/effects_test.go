package exec

import (
	"fmt"
	"testing"

	"sigrun/internal/config"
	"sigrun/internal/exec/exectest"
	"sigrun/internal/exec/state"
	"sigrun/internal/storage/feed"
	"sigrun/internal/storage/keyspace"
)

func TestOnlyChangesEnterTheFeed(t *testing.T) {
	r := newWorkerRig(t)
	s := r.Connect()
	r.Run(s, "set k v px 5")
	r.Run(s, "setnx k w")
	r.Run(s, "get k")
	exectest.Equal(t, "feed", r.Fed(), fmt.Sprint("SELECT 0, set k v PXAT ", int64(exectest.Start+5)))
	exectest.Equal(t, "offset of the session", s.Wrote, r.w.engine.Feed.End())
	r.w.effects.muted = true
	r.Run(s, "incr n")
	exectest.Equal(t, "feed of a replay", r.Fed(), "")
	r.w.effects.publish()
	r.w.effects.publish()
	exectest.Equal(t, "changes", r.w.engine.Dirty.Load(), 2)
}

func TestTransactionStaysOneUnitThroughADemotion(t *testing.T) {
	r := newWorkerRig(t)
	s := r.Connect()
	r.w.effects.beginTransaction()
	r.Run(s, "incr a")
	r.w.effects.keyExpiredOrEvicted(0, []byte("old"), keyspace.Expired)
	r.State.Set(state.Replica, true)
	r.Run(s, "incr b")
	exectest.Equal(t, "before its end", r.Fed(), "")
	r.w.effects.endTransaction(s)
	r.Run(s, "incr c")
	exectest.Equal(t, "feed", r.Fed(), "MULTI, SELECT 0, incr a, UNLINK old, incr b, EXEC")
}

func TestDeletionsFollowTheLazyFreeSettings(t *testing.T) {
	r := newWorkerRig(t)
	r.Set(config.LazyFreeLazyEviction, "no")
	r.w.effects.keyExpiredOrEvicted(1, []byte("a"), keyspace.Expired)
	r.w.effects.keyExpiredOrEvicted(1, []byte("b"), keyspace.Evicted)
	r.w.effects.fieldsExpired(0, []byte("h"), [][]byte{[]byte("f")})
	exectest.Equal(t, "feed", r.Fed(), "SELECT 1, UNLINK a, DEL b, SELECT 0, HDEL h f")
}

func TestWritesToAReplicaStayLocal(t *testing.T) {
	r := newWorkerRig(t)
	s := r.Connect()
	r.State.Set(state.Replica, true)
	r.Run(s, "set a v px 5")
	r.Run(s, "set b v")
	exectest.Equal(t, "feed", r.Fed(), "")
	exectest.Equal(t, "keys to expire", r.w.engine.Local.Expiring(), 1)
	exectest.Equal(t, "changed", r.w.engine.Local.TakeChanged(), true)
	exectest.Equal(t, "changed again", r.w.engine.Local.TakeChanged(), false)
}

// durableTo is a store that has reached an offset.
type durableTo uint64

func (d durableTo) Flush(upTo uint64) bool { return upTo <= d.Safe() }
func (d durableTo) Safe() uint64           { return uint64(d) }

func TestDurability(t *testing.T) {
	d := Durability{feed: feed.New(10)}
	exectest.Equal(t, "without a store", d.reached(), true)
	for _, store := range []durableTo{9, 10} {
		d.SetStore(store)
		end, done := d.Flush()
		exectest.Equal(t, "offset to wait for", end, 10)
		exectest.Equal(t, "done", done, store == 10)
		exectest.Equal(t, "reached", d.reached(), store == 10)
	}
}
