package keyspace

import (
	"sigrun/internal/storage/codec"
	"sigrun/internal/storage/value"
)

// Repacker makes room in a full tier. It finds the cold values that are plain, and brings those that compress back into
// memory as frames. The zero value is ready. Only one goroutine at a time may use it.
type Repacker struct {
	sweep     Sweep
	partition int
	position  sweepPosition
	x         Transfer
}

// Step goes on through the keys of s until it has read about batchSize bytes. It returns how many bytes that has saved,
// and whether it has completed a lap. The caller holds its worker lock, which Step releases while it reads, and has no
// partition locked.
func (r *Repacker) Step(t *Txn, s *Share, batchSize int64) (saved int64, lapEnded bool) {
	defer r.x.Reset()
	for r.x.Bytes < batchSize && r.partition < len(t.ks.partitions) {
		if r.gather(t, s, batchSize) {
			r.partition, r.position = r.partition+1, sweepPosition{}
		}
	}
	if r.x.read != nil {
		t.Locks.WithoutWorkerLock(r.x.read.Wait)
		saved = r.commit(t)
	}
	lapEnded = r.partition == len(t.ks.partitions)
	r.partition %= len(t.ks.partitions)
	return saved, lapEnded
}

// gather visits the next records of a partition, and reports whether it is done with that. It skips a partition that a
// slow command holds.
func (r *Repacker) gather(t *Txn, s *Share, batchSize int64) (ended bool) {
	if t.enterPartition(r.partition).Exists() {
		return true
	}
	defer t.Unlock()
	part := t.ks.partitions[r.partition]
	return r.sweep.advance(t, part, s, &r.position, func(table int, o value.Object) bool {
		if o.Cold() && int(o.Handle().Length) == o.ColdLength() {
			r.x.addCold(t.ks, part, table, o)
		}
		return r.x.Bytes < batchSize
	})
}

func (r *Repacker) commit(t *Txn) (saved int64) {
	defer t.Unlock()
	l := &r.sweep.at
	for i, it := range r.x.items {
		flat, err := r.x.read.Value(i)
		*l = location{part: it.part}
		if err != nil || t.enterPartition(it.part.index).Exists() || !l.findAgain(t, it.table, it.key) {
			continue
		}
		o := l.object()
		if !o.Cold() || o.Handle() != r.x.handles[i] {
			continue
		}
		t.ks.Compression.Codec.EncodeOne(r.sweep.Audience(t, it.table, o), flat, func(f codec.Frame) {
			l.replaceStub(t, o.Load(flat))
			if l.object().Compressible(false) {
				l.compress(t, it.key, f)
				saved += int64(len(flat) - len(f.Body))
			}
		})
	}
	return saved
}
