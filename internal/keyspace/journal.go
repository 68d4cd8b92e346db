package keyspace

// journal lists the followed keys that a Txn has changed. The follower gets them later,
// because a change is noted before it is made.
type journal struct {
	entries []journalEntry
	names   []byte
}

type journalEntry struct {
	key  Key
	slot int
}

func (j *journal) note(t *Txn, k Key) {
	if n := len(j.entries); n > 0 && j.entries[n-1].slot == t.db && string(j.entries[n-1].key.B) == string(k.B) {
		return
	}
	if t.db != stagedSlot && t.ks.follower.Follows(t.DB(), k.B) {
		j.names = append(j.names, k.B...)
		j.entries = append(j.entries, journalEntry{Key{j.names[len(j.names)-len(k.B):], k.Hash}, t.db})
	}
}

// CatchUp tells the follower of t's changes so far. Leave does it too.
func CatchUp(t *Txn) {
	j := &t.journal
	if len(j.entries) == 0 {
		return
	}
	used := t.Used // the follower's reads are not the command's
	t.Used = nil
	t.ks.follower.Changed(Changes{t})
	t.Used, j.entries, j.names = used, j.entries[:0], j.names[:0]
	if cap(j.names) > 64<<10 {
		*j = journal{}
	}
}
