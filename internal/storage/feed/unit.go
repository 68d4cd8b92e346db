package feed

import (
	"bytes"
	"strconv"

	"sigrun/internal/base/invariant"
	"sigrun/internal/net/resp"
)

// Unit collects the effects of a command or a transaction, which enter the feed together. The
// zero value is empty.
type Unit struct {
	// Loop is the index of the event loop that owns the unit. Units of different loops can be appended concurrently.
	Loop int

	commands Commands
	count    int // number of commands
	db       int // database of the first command
	current  int // database of the last command
}

// Count is the number of commands so far.
func (u *Unit) Count() int { return u.count }

// Extend announces n more commands, at least one, for database db. The caller must add them to the result.
func (u *Unit) Extend(db, n int) *Commands {
	invariant.Assert(n > 0, "feed: a unit is extended by no command")
	if u.count == 0 {
		u.db, u.current = db, db
	}
	if db != u.current {
		u.commands.text, u.current = AppendSelect(u.commands.text, db), db
	}
	u.count += n
	return &u.commands
}

// AppendUnit appends the commands of u, which must not be empty, under the same rules as Append. It wraps two or more
// commands in MULTI and EXEC, so that a replica or a restart applies all of them or none. It empties u.
func (f *Feed) AppendUnit(u *Unit) (end uint64) { return f.appendUnit(u, u.count > 1) }

// AppendUnwrapped appends the commands of u like AppendUnit, but never wraps them in MULTI and EXEC.
func (f *Feed) AppendUnwrapped(u *Unit) (end uint64) { return f.appendUnit(u, false) }

func (f *Feed) appendUnit(u *Unit, multi bool) (end uint64) {
	invariant.Assert(u.count > 0, "feed: a unit without commands")
	if invariant.Enabled {
		u.commands.check()
	}
	if multi {
		u.commands.text = append(u.commands.text, Exec...)
	}
	end = f.append(u, multi)
	u.commands.Reset()
	u.count = 0
	return end
}

// Multi and Exec are the encoded commands that enclose a unit of several commands.
const (
	Multi = "*1\r\n$5\r\nMULTI\r\n"
	Exec  = "*1\r\n$4\r\nEXEC\r\n"
)

// AppendSelect appends the command that selects database db.
func AppendSelect(dst []byte, db int) []byte {
	var digits [20]byte
	return resp.AppendCommand(dst, []byte("SELECT"), strconv.AppendInt(digits[:0], int64(db), 10))
}

// check panics unless c is one or more whole RESP commands. It copies nothing, because a unit may take most of the
// memory that is left. No part begins or ends within a line.
func (c *Commands) check() {
	var args, bulk int // what is missing of the command, and of the argument with its line end
	for run := range c.runs {
		for len(run) > 0 {
			if bulk > 0 {
				n := min(bulk, len(run))
				run, bulk = run[n:], bulk-n
				continue
			}
			line, rest, whole := bytes.Cut(run, []byte("\r\n"))
			n, err := strconv.Atoi(string(line[min(len(line), 1):]))
			switch valid := whole && err == nil && n >= 0; {
			case valid && args == 0 && line[0] == '*' && n > 0:
				args = n
			case valid && args > 0 && line[0] == '$':
				args, bulk = args-1, n+len("\r\n")
			default:
				invariant.Failf("feed: a unit has %.20q where a command or an argument should begin", line)
			}
			run = rest
		}
	}
	invariant.Assert(!c.Empty() && args+bulk == 0, "feed: a unit does not end with a whole command")
}

// poison overwrites a freed chunk in builds that check invariants, to expose any view that is used after Advance.
func poison(b []byte) {
	if !invariant.Enabled {
		return
	}
	for i := range b {
		b[i] = 0xDB
	}
}
