package streamcmd

import (
	"slices"

	"sigrun/internal/command"
)

// No command of Valkey 9.1 can express the effects of XNACK, XCFGSET and XIDMPRECORD. An older replica skips a command
// that it does not know, but inside a transaction it discards everything from MULTI to EXEC. So these commands never
// reach replicas inside a transaction.
//
// The effects of a client's own request go without MULTI and EXEC. In a transaction or a script, the command is
// disguised as an XACK for a group that does not exist, which other servers answer with 0:
//
//	XACK key sigrun-effect XNACK group FAIL IDS 1 id

var wordDisguise = []byte("sigrun-effect")

// propagateRecent records l, an XNACK, XCFGSET or XIDMPRECORD, in a form that older replicas can safely ignore.
func (l *line) propagateRecent(c *command.Ctx) {
	switch {
	case !c.Replicated():
	case c.Nested():
		l.words = slices.Insert(l.words, 2, wordDisguise, l.words[0])
		l.words[0] = wordXAck
	default:
		c.Outcome.Effects.Unwrapped = true
	}
	l.propagate(c)
}

// disguised has the handlers of the commands that may come as an XACK.
var disguised = map[string]command.Handler{
	string(wordXCfgSet):     runXCfgSet,
	string(wordXIDMPRecord): runXIDMPRecord,
	string(wordXNack):       runXNack,
}

// isDisguised reports whether an XACK stands for another command. A real one has an ID in the place of the name.
func isDisguised(c *command.Ctx) bool {
	return fromPrimary(c) && string(c.Arg(2)) == string(wordDisguise) && disguised[string(c.Arg(3))] != nil
}

// runDisguised unwraps and runs the command that an XACK stands for. Nothing has checked that command's arity.
func runDisguised(c *command.Ctx) error {
	argv := c.Argv
	defer func() { c.Argv = argv }()
	c.Argv = slices.Concat([][]byte{argv[3], argv[1]}, argv[4:])
	return disguised[string(argv[3])](c)
}
