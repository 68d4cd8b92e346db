package memory

import "maps"

// A limit on data may be divided into shares. Each is a DataLimit with a Usage of its own, to which the same policy
// applies. A share knows of the others only the sum of their limits, and never what they hold.

// Divide returns the limits of the shares that have one of their own, out of whole bytes. 0 is no limit. They are those
// wanted, or smaller in proportion if they would leave less than least to the rest, as in a container that has shrunk.
func Divide(whole, least int64, wanted map[int]int64) (limits map[int]int64, fit bool) {
	var sum int64
	for _, n := range wanted {
		sum = min(sum+n, Unlimited)
	}
	if whole == 0 || sum == 0 || sum <= whole-least {
		return wanted, true
	}
	limits = maps.Clone(wanted)
	for i, n := range wanted {
		limits[i] = max(int64(float64(n)/float64(sum)*float64(whole-least)), 1)
	}
	return limits, false
}

// Excess returns how much a share holds beyond its limit and its margin, as it may after the limit has been lowered.
// The rest can have that memory only once it is free.
func (u *Usage) Excess() int64 {
	if u.MaxMemory == 0 {
		return 0
	}
	return max(u.Used-u.MaxMemory-u.Margin(), 0)
}

// KeepsPace reports whether the short steps of Slowed callers are enough. Compression may use one margin, so they are
// until the share is two margins above its limit.
func (u *Usage) KeepsPace() bool { return u.Excess() <= u.Margin() }

// Surplus returns how much a share holds beyond all that its own commands can have it take, as it may after a load.
func (u *Usage) Surplus() int64 { return max(-u.DataRoom()-u.Margin(), 0) }

// Holds reports whether a share can grow by n bytes in memory and by disk bytes in the tier, without evicting anything.
// Either may be negative.
func (u *Usage) Holds(n, disk int64) bool {
	free := u.Free()
	if !u.Evicts() { // the data of a full share lies just above its limit, and may come back
		free += u.Margin()
	}
	return u.MaxMemory == 0 || n+disk <= 0 && n <= 0 || disk <= u.Disk && n <= free+u.Disk-max(disk, 0)
}

// Takes reports whether a command for which nobody has made room may add n bytes to a share. A cache makes up for them
// afterwards. Without this bound, one script could fill the memory of all other shares.
func (u *Usage) Takes(n int64) bool {
	switch {
	case u.MaxMemory == 0:
		return true
	case n > u.MaxMemory:
		return false
	case u.Evicts() && !u.Volatile:
		n = 0
	}
	return u.overFloor()+n <= u.beyond(overdraftMargins*marginOf(u.MaxMemory))+u.Disk
}

// Tolerates is like Takes for a script that has written already, and would be left half done.
func (u *Usage) Tolerates(n int64) bool {
	earlier := *u
	earlier.Used -= u.Margin()
	return earlier.Takes(n)
}

// Accepts is like Takes for a command that has changed nothing yet, and so is refused at the limit itself.
func (u *Usage) Accepts(n int64) bool {
	return u.Takes(n) && (u.MaxMemory == 0 || u.Evicts() && !u.Volatile || u.Used+n <= u.MaxMemory+u.Disk+u.slack(n))
}

// slack is by how much a write of n bytes may exceed the limit, since the data may have been just below it.
func (u *Usage) slack(n int64) int64 {
	if u.Evicts() { // the last eviction may have been a write ago
		return u.Margin()
	}
	return min(n, u.Margin())
}

// Fullness returns how much of its memory and its part of the tier a share has used up, from 0 to 1. cold is what it
// has in the tier, and fixed the part of Used that cannot go there.
func (u *Usage) Fullness(cold, fixed int64) float64 {
	held, left := u.Used+cold, max(u.Free()+u.Disk, 0)
	return min(max(float64(held)/float64(max(held+left, 1)), float64(fixed)/float64(u.MaxMemory)), 1)
}
