package memory

// Caller says who asks for room, and so which steps are open to it.
type Caller uint8

// The kinds of caller.
const (
	Reader      Caller = iota // a command that changes nothing; slowing it down would slow no growth
	Slowed                    // a command of a user above a rate; the time of its loop belongs to the other users
	Writer                    // any other command
	Housekeeper               // goes on where commands have run out of time
	Reserver                  // the housekeeper, on behalf of a write that waits for Usage.Reserved

	// The callers from here on replay. They cannot be refused, and wait in place.

	Stream      // the stream from a primary or a leader
	Loader      // a load, or the rebuild of an index
	CacheLoader // the load of a snapshot at the start; no later command could need a key that it evicts
)

// Replays reports whether c repeats what a server has accepted before.
func (c Caller) Replays() bool { return c >= Stream }

// Step is what a caller does next.
type Step uint8

// The steps that free memory, from the least harmful to the most, and those that end an Attempt.
const (
	Defragment Step = iota
	Offload
	Compress
	Evict

	Run
	Wait
	Refuse
)

// Result is how a step that frees memory has ended.
type Result uint8

// The values of Result.
const (
	Untried Result = iota
	Done           // it has reached the goal, or will once the background has freed the values
	Working        // it is gaining, and has run out of time or goes on in the background
	Stalled        // a slow command is in its way
	Spent          // it finds nothing more for now
)

// Attempt is one request for room, and how its steps have ended so far.
type Attempt struct {
	Caller  Caller
	Need    int64 // the size of what the caller is about to store, if that is known
	Results [Run]Result
}

// Goal returns the size that the data has to get down to.
func (u *Usage) Goal(a *Attempt) int64 {
	switch {
	case a.Caller == Stream: // or the least difference from the primary would have it compress the values in use
		return u.MaxMemory + u.Headroom()
	case a.Caller.Replays(): // it may be behind by as much, and a cache would evict that once it serves
		return u.MaxMemory - u.Headroom() - a.Need
	case a.Need > 0: // a large write may use the margin, but no more
		return u.MaxMemory - u.Reserved - max(a.Need-u.Margin(), 0)
	}
	return u.MaxMemory - u.Reserved
}

// Next returns the next step of a. If that is Wait, awaited is the step whose progress may change the answer. Each step
// that frees memory is returned at most once, so an Attempt ends.
func (u *Usage) Next(a *Attempt) (next, awaited Step) {
	excess, results := u.Used-u.Goal(a), &a.Results
	switch {
	case u.MaxMemory == 0:
		return Run, 0
	case results[Evict] == Done: // evicting cold keys has only made room on the disk
		return runOrWait(u.Disk == 0 || u.diskKeepsUp(a), Offload)
	case a.Need > 0 && a.Need > u.largestWrite() && !a.Caller.Replays():
		return Refuse, 0 // before anything is evicted in vain
	case results[Defragment] == Untried && u.mustDefragment(a.Caller):
		return Defragment, 0
	case results[Offload] == Untried && u.DiskBatch > 0 && (a.Caller.Replays() || 0 < excess && excess <= u.Disk):
		return Offload, 0
	case excess <= 0:
		return Run, 0
	case excess <= u.Disk && !a.Caller.Replays(): // Offload has made a replay wait for all that the tier will take
		return runOrWait(u.diskKeepsUp(a), Offload)
	case results[Compress] == Untried && !u.hopeless():
		return Compress, 0
	case results[Compress] == Working && u.keepsUp(a):
		return Run, 0
	case results[Evict] == Untried && u.mayEvict(a):
		return Evict, 0
	case results[Evict] == Working:
		return Run, 0 // as in Valkey; a large write that waited would never overtake the small ones
	case results[Evict] == Stalled:
		// Under a volatile policy there may be no keys to evict afterwards.
		over := excess - u.Reserved
		return runOrWait(a.Caller <= Writer && (over <= 0 || over <= u.Margin() && !u.Volatile), Evict)
	case u.mayCompress():
		return runOrWait(a.Caller.Replays() && u.keepsUp(a), Compress)
	case a.Caller.Replays(), a.Caller != Reserver && excess <= u.Reserved: // a reservation refuses no other write
		return Run, 0
	}
	return Refuse, 0
}

// largestWrite returns the size of the largest value that can be stored. As in Valkey, that may exceed the limit of a
// whole server.
func (u *Usage) largestWrite() int64 {
	if u.Share {
		return u.MaxMemory
	}
	return u.MaxMemory + u.Margin()
}

func runOrWait(mayRun bool, awaited Step) (Step, Step) {
	if mayRun {
		return Run, 0
	}
	return Wait, awaited
}

// mustDefragment makes callers pay for the gaps in proportion to new pages. A replay leaves gaps faster than that.
func (u *Usage) mustDefragment(c Caller) bool {
	return u.Grown && c != Reader || c.Replays() && u.Enforced && u.Room < 0
}

// diskKeepsUp lets commands be one batch ahead of the tier, which would otherwise write tiny ones. It knows of no Need,
// and catches up after that write.
func (u *Usage) diskKeepsUp(a *Attempt) bool {
	over := u.Used + u.Reserved - u.MaxMemory
	return over <= 0 || over <= u.DiskBatch && a.Caller != Reserver
}

func (u *Usage) hopeless() bool { return u.Used/bestRatio > u.MaxMemory }

// mayCompress reports whether waiting for compression may help.
func (u *Usage) mayCompress() bool { return u.Compressible && !u.hopeless() }

// keepsUp reports whether the data is so close to the goal that the caller may go on while a step catches up.
func (u *Usage) keepsUp(a *Attempt) bool {
	over := u.overFloor() + u.MaxMemory - u.Goal(a)
	switch {
	case a.Caller == Reserver:
		return false
	case a.Caller.Replays():
		return over <= u.Headroom() && !u.Short()
	}
	return over <= u.Margin()
}

// mayEvict lets a load evict only as the alternative to failing. A reservation is in no hurry either.
func (u *Usage) mayEvict(a *Attempt) bool {
	switch {
	case !u.Evicts():
		return false
	case a.Caller == CacheLoader:
		return !u.mayCompress() && u.Short() && u.Used+u.Elsewhere > capacityOf(u.Machine, u.Piece)
	case a.Caller == Reserver:
		return a.Results[Compress] != Working || !u.mayCompress()
	}
	return !a.Caller.Replays()
}
