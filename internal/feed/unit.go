package feed

import "sigrun/internal/resp"

// Unit collects a transaction's effects for the feed. The zero value is empty.
type Unit struct {
	buf     []byte
	count   int // effects
	db      int // of the first one, which is selected before and after the unit
	current int
}

// Count is the number of effects so far.
func (u *Unit) Count() int { return u.count }

// DB is the database that has to be selected for Bytes.
func (u *Unit) DB() int { return u.db }

// Add adds n effects on database db, which appendTo encodes. If appendTo appends
// nothing, nothing is counted.
func (u *Unit) Add(db, n int, appendTo func(dst []byte) []byte) {
	if u.count == 0 {
		u.buf = append(u.buf[:0], Multi...) // there may be one of a command that logged nothing
		u.db, u.current = db, db
	}
	before := len(u.buf)
	if db != u.current {
		u.buf = AppendSelect(u.buf, db)
	}
	start := len(u.buf)
	u.buf = appendTo(u.buf)
	if len(u.buf) == start {
		u.buf = u.buf[:before]
		return
	}
	u.current = db
	u.count += max(1, n)
}

// AddDeletion adds the deletion of an expired or evicted key, using word as the command
// name. The unit must already hold an effect.
func (u *Unit) AddDeletion(db int, word, key []byte) {
	if db != u.current {
		u.buf = AppendSelect(u.buf, db)
		u.current = db
	}
	u.buf = resp.AppendCommand(u.buf, word, key)
	u.count++
}

// Bytes finishes the unit, which must not be empty, and returns it. A single command is
// not wrapped in MULTI and EXEC.
func (u *Unit) Bytes() []byte {
	if u.current != u.db {
		u.buf = AppendSelect(u.buf, u.db)
		u.count++
	}
	if u.count == 1 {
		return u.buf[len(Multi):]
	}
	return append(u.buf, Exec...)
}
