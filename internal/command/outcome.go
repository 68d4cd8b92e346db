package command

import (
	"slices"

	"sigrun/internal/resp"
)

// Outcome is what a handler leaves for the executor besides its reply. Handlers fill it
// through the methods of Ctx.
type Outcome struct {
	Effects Effects
	Block   *Block // nil unless the command waits
	Secrets Secrets
}

// Effects is what a command puts into the feed: its own command line, unless the handler
// replaces that.
type Effects struct {
	Wanted bool // somebody reads the feed; otherwise nothing is encoded

	replaced bool
	count    int
	encoded  []byte
}

// Add adds a command in place of the command line. It copies args.
//
// If the compiler inlines it, the generic call makes args escape to the heap.
//
//go:noinline
func (e *Effects) Add(args ...[]byte) {
	e.replaced = true
	e.count++
	if e.Wanted {
		e.encoded = resp.AppendCommand(e.encoded, args...)
	}
}

// Merge adds the effects of the command line argv, which ran as a part of this command.
func (e *Effects) Merge(part *Effects, argv [][]byte) {
	e.replaced = true
	if e.Wanted {
		e.count += max(1, part.count)
		e.encoded = part.AppendTo(e.encoded, argv)
	}
}

// Count is the number of commands that replace the command line.
func (e *Effects) Count() int { return e.count }

// AppendTo appends the effects of the command line argv to dst, in RESP.
func (e *Effects) AppendTo(dst []byte, argv [][]byte) []byte {
	if e.replaced {
		return append(dst, e.encoded...)
	}
	return resp.AppendCommand(dst, argv...)
}

// Trim frees the room that huge effects needed.
func (e *Effects) Trim() {
	const maxKept = 1 << 20
	if cap(e.encoded) > maxKept {
		e.encoded = nil
	}
}

// Secrets is the arguments that MONITOR, the command log and the audit file must not
// show. Bit i stands for argument i, and the last bit for all further ones.
type Secrets uint64

const lastSecret = 63

var redacted = []byte("(redacted)")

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
