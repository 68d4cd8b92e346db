package command

import (
	"strconv"

	"sigrun/internal/memory"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// A database may have its own memory (keyspace.Share). Admission makes room for the arguments of a request there. The
// checks in this file are for data that does not come as arguments, and they do nothing while all databases share one
// limit.

// ShareError is the reply to a write that does not fit into its share. Unlike budget.ErrMemory, it does not make a
// quorum group take back the transaction or script around it, because that would hold up all databases.
type ShareError string

// Error returns the reply.
func (e ShareError) Error() string { return string(e) }

// OOM returns the reply to a write that does not fit into the selected database. It names the limit.
func OOM(t *keyspace.Txn) error {
	if !t.Keyspace().Split() {
		return ErrOOM
	}
	return errorOf(t.Share())
}

func errorOf(share *keyspace.Share) ShareError {
	const prefix = "OOM command not allowed when used memory > "
	if share.DB < 0 {
		return prefix + "'maxmemory' less the 'database-maxmemory' of other databases."
	}
	return ShareError(prefix + "'database-maxmemory' of database " + strconv.Itoa(share.DB) + ".")
}

// CheckShare returns OOM unless the selected database may get size more bytes. rule decides near the limit, and is a
// method of memory.Usage such as Takes.
func CheckShare(c *Ctx, size int, rule func(*memory.Usage, int64) bool) error {
	return checkIn(c, c.Tx.Share(), size, rule)
}

// CheckCommon is CheckShare for what belongs to no database, such as a loaded script. That counts in the rest,
// whichever database is selected.
func (c *Ctx) CheckCommon(size int) error {
	return checkIn(c, c.Tx.Keyspace().Rest, size, (*memory.Usage).Takes)
}

func checkIn(c *Ctx, share *keyspace.Share, size int, rule func(*memory.Usage, int64) bool) error {
	if !c.Tx.Keyspace().Split() || c.Replayed() {
		return nil
	}
	if share.DB >= 0 && share.Used()+int64(size) <= share.Limit.Bytes() {
		return nil
	}
	u := share.Room.Usage()
	u.Used += share.Unpublished(c.Tx)
	if u.Ignored || rule(&u, int64(size)) {
		return nil
	}
	return errorOf(share)
}

// CheckTransfer is CheckShare for moving or copying o from the selected database to db.
func (c *Ctx) CheckTransfer(o value.Object, db int) error {
	from := c.Tx.Share()
	defer c.Tx.Select(c.Tx.DB())
	c.Tx.Select(db)
	if c.Tx.Share() == from {
		return nil
	}
	return CheckShare(c, o.Rec.Size()+o.Class().Outside(o)+o.ColdLength(), (*memory.Usage).Accepts)
}

// CheckSwap returns OOM unless each of two databases has room for all data of the other. Swapping them would
// otherwise evict keys that were safe, or take the memory of others.
func (c *Ctx) CheckSwap(a, b int) error {
	ks := c.Tx.Keyspace()
	if ks.ShareOf(a) == ks.ShareOf(b) || c.Replayed() {
		return nil
	}
	c.Tx.Usage.Publish()
	for _, pair := range [...][2]int{{a, b}, {b, a}} {
		leaves, arrives := ks.UsageOf(pair[0]), ks.UsageOf(pair[1])
		u := leaves.Share.Room.Usage()
		if !u.Ignored && !u.Holds(arrives.Bytes-leaves.Bytes, arrives.ColdBytes-leaves.ColdBytes) {
			return errorOf(leaves.Share)
		}
	}
	return nil
}

// openBudget gives c a budget of up to maxSteps steps, or any number for 0.
func (c *Ctx) openBudget(maxSteps int64) {
	c.meter.budget = c.Settings.Memory.Open(maxSteps)
	if c.Tx.Keyspace().Split() {
		c.meter.budget.StoreIn(&c.Tx.Share().Commands)
	}
}
