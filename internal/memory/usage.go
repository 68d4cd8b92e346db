package memory

import "math"

// Unlimited is more bytes than any server has. Sums of a few such amounts do not overflow.
const Unlimited = math.MaxInt64 >> 4

// Usage is a snapshot of a server's memory. Its methods are pure functions.
//
//	0                       ample            full       MaxMemory                   overdraft
//	| data ...................|................|  headroom  |   margin   |...............|
type Usage struct {
	Machine  int64 // the limit of the process, or else the size of the machine
	Enforced bool  // Machine is a limit
	Room     int64 // see Limiter.Room

	MaxMemory int64 // the limit on data, at which maxmemory-policy applies; 0 for none
	Elsewhere int64 // the limits of the other shares, if MaxMemory is that of one; see shares.go
	Used      int64 // the data
	Lowest    int64 // the least that Used has been since MaxMemory was set
	Reserved  int64 // the part of MaxMemory that is being freed for a waiting write
	Piece     int64 // the size of the largest part of the data that is saved and loaded whole

	Disk      int64 // how much more of the data the tier can take
	DiskBatch int64 // how much the tier takes at a time; 0 without a tier

	Share    bool // the data is a part of what the server holds
	Cache    bool // maxmemory-policy evicts keys
	Volatile bool // it evicts only keys that expire
	Ignored  bool // the server is a replica that leaves eviction to its primary

	Grown        bool // the data has taken new pages since the last Defragment
	Compressible bool // compression is on, and no search has shown that nothing is left to gain
	Crowded      bool // a cache has run out of idle keys to evict
}

// Size returns the most data that the server can hold.
func (u *Usage) Size() int64 {
	if u.MaxMemory > 0 {
		return min(u.MaxMemory, u.Machine)
	}
	return u.Machine
}

// Free returns how far the data is below Size. It may be negative.
func (u *Usage) Free() int64 { return u.Size() - u.Used }

// Evicts reports whether this server evicts keys to get back to MaxMemory.
func (u *Usage) Evicts() bool { return u.Cache && !u.Ignored }

// Short is like Limiter.Short.
func (u *Usage) Short() bool { return u.Enforced && u.Room < reserveOf(u.Machine) }

// beyond caps an excess over MaxMemory, so that the data ends no more than one reserve above the capacity of the
// process, and can be loaded again.
func (u *Usage) beyond(excess int64) int64 {
	if !u.Enforced {
		return excess
	}
	left := capacityOf(u.Machine, u.Piece) + reserveOf(u.Machine) - u.MaxMemory - u.Elsewhere
	if u.Elsewhere > 0 { // all shares may exceed their limits at once
		left = max(int64(float64(left)*float64(u.MaxMemory)/float64(u.MaxMemory+u.Elsewhere)), 0)
	}
	return min(excess, left)
}

// CostOfPiece returns by how much MaxMemory falls if the data gets a piece of that size.
func (u *Usage) CostOfPiece(size int64) int64 {
	if !u.Enforced {
		return 0
	}
	return max(u.MaxMemory+u.Elsewhere-capacityOf(u.Machine, size), 0)
}

// LimitedByPiece reports whether MaxMemory is lower than it would be without Piece.
func (u *Usage) LimitedByPiece() bool {
	return u.Enforced && u.Piece > reserveOf(u.Machine) && u.MaxMemory+u.Elsewhere == capacityOf(u.Machine, u.Piece)
}

// Margin returns by how much the data may exceed MaxMemory while something catches up.
func (u *Usage) Margin() int64 { return u.beyond(marginOf(u.Size())) }

// Headroom returns how much the background tries to keep free.
func (u *Usage) Headroom() int64 { return u.Margin() / 2 }

// Ample reports whether memory is still plentiful after n more bytes of data.
func (u *Usage) Ample(n int64) bool { return u.Free()-n >= u.Size()/ampleDivisor }

// Full reports whether the headroom is gone.
func (u *Usage) Full() bool { return u.Free() < u.Headroom() }

// WorthCompressing reports whether keys that take that much could save more than the compressor takes.
func WorthCompressing(keys int64) bool { return keys >= leastWorthwhile }

// Level returns how much of Size is in use.
func (u *Usage) Level() int64 { return min(u.Used, u.Size()) }

// MovedFrom reports whether so much has been deleted or written since an earlier Level that another search for values
// to compress is worth its time.
func (u *Usage) MovedFrom(level int64) bool {
	return max(u.Level()-level, level-u.Level()) > u.Headroom()
}

// Outgrown reports whether the server is a replica whose primary evidently has a higher limit.
func (u *Usage) Outgrown() bool { return u.Ignored && u.DataRoom() < 0 }

// DataRoom returns how much the running commands may together add to the data. While room is being made for a waiting
// write, the others get only what they would in a full cache.
func (u *Usage) DataRoom() int64 {
	if u.MaxMemory == 0 {
		return Unlimited
	}
	used := u.Used
	if u.Reserved > 0 {
		used = max(used, u.MaxMemory)
	}
	return u.MaxMemory + u.beyond(overdraftMargins*marginOf(u.MaxMemory)) - used
}

// Available is like Limiter.Available, as of the last measurement.
func (u *Usage) Available() int64 { return u.Room - negligibleOf(u.Machine) }

// Spare returns by how much one command may make the data grow. It may be negative.
func (u *Usage) Spare() int64 { return min(u.Available(), u.DataRoom()) }

// FitsAfterEviction reports whether n bytes of new data need keys to be evicted first, and then fit below MaxMemory.
// kept is the part of Used that has to stay.
func (u *Usage) FitsAfterEviction(n, kept int64) bool {
	if !u.Evicts() || kept+n > u.MaxMemory {
		return false
	}
	full := *u // other writes may fill the cache meanwhile
	full.Room -= max(u.MaxMemory-u.Used, 0)
	full.Used = max(u.Used, u.MaxMemory)
	evicted := full.Used + n - u.MaxMemory
	return full.Spare() < n && n <= full.Available()+evicted
}

// MayExpand reports whether a compressed value may become plain, and so grow by n bytes. Any value may use what is free
// beyond the headroom. A cache also evicts idle keys for a value in steady use, and so does its primary for a replica.
func (u *Usage) MayExpand(n int64, steady bool) bool {
	switch {
	case u.Short():
		return false
	case steady && u.Outgrown(): // it would fall behind for the sake of a limit that it cannot reach
		return true
	case steady && u.Cache && !u.Crowded:
		return u.Free()-n >= -u.Headroom()
	case steady: // the background stops at the headroom
		return u.Free()-n >= u.Headroom()/2
	}
	return u.Free()-n >= u.Headroom()
}

// Strained reports whether the data has used up its margin, so that a command which nobody has made room for has to
// compress what it stores.
func (u *Usage) Strained() bool {
	return u.MaxMemory > 0 && u.Used > u.MaxMemory && (u.Short() || u.overFloor() > u.Margin() && !u.Outgrown())
}

// floor returns the size that commands must keep the data at. They only make up for growth, and leave the excess from a
// lowered limit to the background.
func (u *Usage) floor() int64     { return max(u.MaxMemory, u.Lowest) }
func (u *Usage) overFloor() int64 { return u.Used - u.floor() }

// ToleratedGaps returns how much fragmentation the server tolerates. That includes the unused part of MaxMemory, unless
// memory is short. A replica that ignores MaxMemory gets the amount for its real size.
func (u *Usage) ToleratedGaps() int64 {
	switch {
	case u.MaxMemory == 0:
		return Unlimited
	case u.Short():
		return leastWorthwhile
	}
	size := max(u.MaxMemory, u.Used)
	return size - u.Used + u.beyond(max(marginOf(size), leastWorthwhile))
}
