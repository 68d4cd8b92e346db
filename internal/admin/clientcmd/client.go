package clientcmd

import (
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
)

const (
	errBadName      = command.ReplyError("ERR Client names cannot contain spaces, newlines or special characters.")
	errNotImporting = command.ReplyError("ERR Server is not in import mode")
)

// printable reports whether text is printable ASCII without spaces. Client and library names must be, because CLIENT
// LIST separates its fields with spaces.
func printable(text []byte) bool {
	for _, b := range text {
		if b < '!' || b > '~' {
			return false
		}
	}
	return true
}

// parseSwitch reads argument 2, which is ON or OFF.
func parseSwitch(c *command.Ctx) (on bool, err error) {
	switch {
	case command.Is(c.Argv[2], "on"):
		return true, nil
	case command.Is(c.Argv[2], "off"):
		return false, nil
	}
	return false, command.ErrSyntax
}

// setFlag implements the CLIENT subcommands that turn a session flag ON or OFF.
func setFlag(c *command.Ctx, flag session.Flags) error {
	on, err := parseSwitch(c)
	if err != nil {
		return err
	}
	exec.SessionOf(c).Set(flag, on)
	c.W.OK()
	return nil
}

// CLIENT ID

func id(c *command.Ctx) error {
	c.W.Int(int64(exec.SessionOf(c).ID))
	return nil
}

// CLIENT GETNAME

func getName(c *command.Ctx) error {
	if name := exec.SessionOf(c).Name; name != "" {
		c.W.BulkString(name)
	} else {
		c.W.Null()
	}
	return nil
}

// CLIENT SETNAME connection-name

func setName(c *command.Ctx) error {
	if !printable(c.Argv[2]) {
		return errBadName
	}
	exec.SessionOf(c).Name = string(c.Argv[2])
	c.W.OK()
	return nil
}

// CLIENT SETINFO (LIB-NAME libname | LIB-VER libver)

func setInfo(c *command.Ctx) error {
	s := exec.SessionOf(c)
	isName := command.Is(c.Argv[2], "lib-name")
	if !isName && !command.Is(c.Argv[2], "lib-ver") {
		return command.ReplyError("ERR Unrecognized option '" + string(c.Argv[2]) + "'")
	}
	if !printable(c.Argv[3]) {
		return command.ReplyError("ERR " + string(c.Argv[2]) +
			" cannot contain spaces, newlines or special characters.")
	}
	if isName {
		s.Library.SetName(string(c.Argv[3]))
	} else {
		s.Library.Version = string(c.Argv[3])
	}
	c.W.OK()
	return nil
}

// CLIENT CAPA capability [capability ...]

// capa records the client's capabilities. It ignores unknown ones, which may be meant for newer servers.
func capa(c *command.Ctx) error {
	for _, word := range c.Argv[2:] {
		if command.Is(word, "redirect") {
			exec.SessionOf(c).Set(session.Redirects, true)
		}
	}
	c.W.OK()
	return nil
}

// CLIENT REPLY (ON | OFF | SKIP)

func reply(c *command.Ctx) error {
	s := exec.SessionOf(c)
	switch {
	case command.Is(c.Argv[2], "on"):
		s.Set(session.ReplyOff|session.ReplySkip|session.ReplySkipping, false)
		c.W.OK()
	case command.Is(c.Argv[2], "off"):
		s.Set(session.ReplyOff, true)
	case command.Is(c.Argv[2], "skip"):
		s.Set(session.ReplySkip, !s.Is(session.ReplyOff))
	default:
		return command.ErrSyntax
	}
	return nil
}

// CLIENT NO-EVICT (ON | OFF)

func noEvict(c *command.Ctx) error { return setFlag(c, session.NoEvict) }

// CLIENT NO-TOUCH (ON | OFF)

func noTouch(c *command.Ctx) error { return setFlag(c, session.NoTouch) }

// CLIENT IMPORT-SOURCE (ON | OFF)

func importSource(c *command.Ctx) error {
	importing := c.Config.Bool(config.ImportMode)
	if !importing && !command.Is(c.Argv[2], "off") {
		return errNotImporting
	}
	return setFlag(c, session.ImportSource)
}

// CLIENT HELP

func help(c *command.Ctx) error {
	c.Help(helpLines...)
	return nil
}

var helpLines = []string{
	"CAPA <option> [<option> ...]",
	"    Declare this client's capabilities. Options are:",
	"    * REDIRECT: the client follows redirects outside cluster mode.",
	"GETNAME",
	"    Show this connection's name.",
	"ID",
	"    Show this connection's ID.",
	"INFO",
	"    Describe this connection.",
	"KILL <ip:port>",
	"    Close the connection from that address.",
	"KILL <option> <value> [<option> <value> ...]",
	"    Close the connections that match all filters (see LIST).",
	"    This connection stays open unless you give SKIPME NO.",
	"LIST [<option> <value> ...]",
	"    Describe all connections, or those that match all filters:",
	"    * ID <client-id> [<client-id> ...]: with one of these IDs.",
	"    * TYPE (NORMAL|PRIMARY|REPLICA|PUBSUB): of this type.",
	"    * USER <username>: authenticated as this user.",
	"    * ADDR <ip:port>, LADDR <ip:port>: with this remote or local address.",
	"    * IP <ip>: from this address, on any port.",
	"    * NAME <name>, LIB-NAME <name>, LIB-VER <version>: with this name or version.",
	"    * DB <index>: using this database.",
	"    * FLAGS <letters>, CAPA <letters>: with all of these letters.",
	"    Prefix a filter above with NOT- to negate it.",
	"    * MAXAGE <seconds>: at least this old.",
	"    * IDLE <seconds>: idle for at least this long.",
	"    * SKIPME (YES|NO): exclude or include this connection.",
	"PAUSE <timeout> [WRITE|ALL]",
	"    Pause all commands, or only writes, for this many milliseconds.",
	"UNPAUSE",
	"    End the pause.",
	"REPLY (ON|OFF|SKIP)",
	"    Turn this connection's replies on or off, or skip the next one.",
	"SETNAME <name>",
	"    Name this connection.",
	"SETINFO (LIB-NAME <name>|LIB-VER <version>)",
	"    Record which library this client uses.",
	"UNBLOCK <client-id> [TIMEOUT|ERROR]",
	"    Interrupt a connection's blocking command.",
	"NO-EVICT (ON|OFF)",
	"    Exempt this connection from client eviction.",
	"NO-TOUCH (ON|OFF)",
	"    Keep this connection's commands from updating the LRU or LFU data of keys.",
	"IMPORT-SOURCE (ON|OFF)",
	"    Mark this connection as the data source for a server in import mode.",
}

// CLIENT INFO

func info(c *command.Ctx) error {
	var room [512]byte // enough for most lines
	line := exec.ViewOf(c).AppendInfo(room[:0], exec.SessionOf(c))
	c.W.Verbatim("txt", append(line, '\n'))
	return nil
}
