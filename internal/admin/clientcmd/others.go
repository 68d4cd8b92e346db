package clientcmd

import (
	"math"
	"slices"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
)

// find returns the connections that match, oldest first. The command holds all worker locks.
func (f *filter) find(c *command.Ctx) (found []*session.Session) {
	consider := func(s *session.Session) {
		if f.matches(s) {
			found = append(found, s)
		}
	}
	all := &exec.EngineOf(c).Sessions
	if f.byID {
		for _, s := range f.candidates(all) {
			consider(s)
		}
	} else {
		all.Each(consider)
	}
	if s := all.Primary(); s != nil {
		consider(s)
	}
	slices.SortFunc(found, func(a, b *session.Session) int { return int(int64(a.ID) - int64(b.ID)) })
	return found
}

// CLIENT KILL (addr | filter value ...)

func kill(c *command.Ctx) error {
	if len(c.Argv) == 3 {
		return killByAddr(c)
	}
	f, err := parseFilter(c, true)
	if err != nil {
		return err
	}
	found := f.find(c)
	end(c, found)
	c.W.Int(int64(len(found)))
	return nil
}

// killByAddr implements the old form CLIENT KILL addr, which may also kill the caller's own connection.
func killByAddr(c *command.Ctx) error {
	f := filter{conditions: []condition{{fits: hasAddr, value: c.Argv[2]}}}
	found := f.find(c)
	if len(found) == 0 {
		return command.ReplyError("ERR No such client")
	}
	end(c, found[:1])
	c.W.OK()
	return nil
}

// end closes the given connections. The caller's own connection gets its reply first.
func end(c *command.Ctx, found []*session.Session) {
	for _, s := range found {
		if s == exec.SessionOf(c) {
			s.Quit()
		} else {
			s.Kill(nil)
		}
	}
}

// CLIENT PAUSE timeout [WRITE | ALL]

func pause(c *command.Ctx) error {
	all := true
	switch { // with further arguments, both they and the mode are ignored
	case len(c.Argv) == 4 && command.Is(c.Argv[3], "write"):
		all = false
	case len(c.Argv) == 4 && !command.Is(c.Argv[3], "all"):
		return command.ReplyError("ERR CLIENT PAUSE mode must be WRITE or ALL")
	}
	until, err := parseTimeout(c, c.Argv[2])
	if err != nil {
		return err
	}
	exec.WorldOf(c).Pause(until, all)
	c.W.OK()
	return nil
}

// parseTimeout parses a timeout in milliseconds and returns the deadline.
func parseTimeout(c *command.Ctx, arg []byte) (until clock.UnixMilli, err error) {
	n, ok := num.ParseInt(arg)
	switch {
	case !ok:
		return 0, command.ReplyError("ERR timeout is not an integer or out of range")
	case n < 0:
		return 0, command.ReplyError("ERR timeout is negative")
	case n > math.MaxInt64-int64(c.Now()):
		return 0, command.ReplyError("ERR timeout is out of range")
	}
	return c.Now().AddMillis(n), nil
}

// CLIENT UNPAUSE

func unpause(c *command.Ctx) error {
	exec.EngineOf(c).State.EndPause()
	c.W.OK()
	return nil
}

// CLIENT UNBLOCK client-id [TIMEOUT | ERROR]

// unblock interrupts a client's blocking command, with its timeout reply or with an error. It does not affect a client
// that waits because of CLIENT PAUSE.
func unblock(c *command.Ctx) error {
	var why error
	if len(c.Argv) == 4 {
		switch {
		case command.Is(c.Argv[3], "timeout"):
		case command.Is(c.Argv[3], "error"):
			why = errUnblocked
		default:
			return command.ReplyError("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR")
		}
	}
	id, ok := num.ParseInt(c.Argv[2])
	if !ok {
		return command.ErrNotInteger
	}
	s := exec.EngineOf(c).Sessions.Find(uint64(id))
	done := s != nil && exec.WorldOf(c).Unblock(s, why)
	if done {
		c.W.Int(1)
	} else {
		c.W.Int(0)
	}
	return nil
}

const errUnblocked = command.ReplyError("UNBLOCKED client unblocked via CLIENT UNBLOCK")
