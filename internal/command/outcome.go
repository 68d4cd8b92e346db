package command

import (
	"slices"

	"sigrun/internal/storage/feed"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/offheap"
)

// Outcome is what a handler leaves for the executor besides its reply. Handlers fill it
// through the methods of Ctx.
type Outcome struct {
	keyspace.Result // set by the executor when the handler has returned

	Effects Effects
	Wait    *Wait // the handler's error, if that is a wait
	Secrets Secrets
	// Published is set if the effects must be replicated even though no data has changed. If there are no effects, it
	// makes the client's WAIT cover everything propagated so far.
	Published bool
	// Starved is set if the command, or a part of it, has failed for lack of memory. A refusal by maxmemory is not
	// meant.
	Starved bool
	// OverShare is the error of a command that did not fit into its database, or "".
	OverShare ShareError
}

// Unfinished reports whether the command is waiting and must not be counted in the command statistics until the wait
// ends.
func (o *Outcome) Unfinished() bool { return o.Wait != nil && !o.Wait.Reason.Accepted }

// Effects holds the commands that a command propagates to the AOF and replicas. The default is its own command line.
type Effects struct {
	Wanted bool           // the effects have a reader; if not, nothing is encoded
	Space  *offheap.Space // if set, large arguments in it are pinned, not copied

	// Unwrapped omits the MULTI and EXEC around the effects of a top-level request. The effects still enter the feed
	// together, but a replica may receive only some leading part of them.
	Unwrapped bool

	replaced bool
	count    int
	encoded  feed.Commands
}

// Add adds a command in place of the command line. It copies args, or pins them.
func (e *Effects) Add(args ...[]byte) {
	e.replaced = true
	e.count++
	if e.Wanted {
		e.encoded.Add(e.Space, args...)
	}
}

// Merge adds the effects of the command line argv, which ran as a part of this command.
func (e *Effects) Merge(part *Effects, argv [][]byte) {
	e.replaced = true
	if e.Wanted {
		e.count += max(1, part.count)
		part.AddTo(&e.encoded, argv)
	}
}

// Count is the number of commands that replace the command line.
func (e *Effects) Count() int { return e.count }

// None reports whether the handler has suppressed its command line and left nothing else to propagate.
func (e *Effects) None() bool { return e.replaced && e.encoded.Empty() }

// AddTo adds the effects of the command line argv to dst.
func (e *Effects) AddTo(dst *feed.Commands, argv [][]byte) {
	if e.replaced {
		dst.AddAll(&e.encoded)
	} else {
		dst.Add(e.Space, argv...)
	}
}

// Reset forgets the effects and releases their memory.
func (e *Effects) Reset() {
	if e.replaced {
		e.reset()
	}
}

func (e *Effects) reset() {
	e.encoded.Reset()
	e.count, e.replaced, e.Unwrapped = 0, false, false
}

// Secrets is the arguments that MONITOR, the command log and the audit file must not
// show. Bit i stands for argument i, and the last bit for all further ones.
type Secrets uint64

const lastSecret = 63

var redacted = []byte("(redacted)")

// With returns s with argument i added.
func (s Secrets) With(i int) Secrets { return s | 1<<min(i, lastSecret) }

// Redact returns argv with the secret arguments replaced. It does not change argv.
func (s Secrets) Redact(argv [][]byte) [][]byte {
	if s == 0 {
		return argv
	}
	argv = slices.Clone(argv)
	for i := range argv {
		if s>>min(i, lastSecret)&1 != 0 {
			argv[i] = redacted
		}
	}
	return argv
}
