package aclcmd

import (
	"strconv"

	"sigrun/internal/acl"
	"sigrun/internal/base/num"
	"sigrun/internal/base/rng"
	"sigrun/internal/command"
	"sigrun/internal/exec"
)

// ACL WHOAMI

func whoAmI(c *command.Ctx) error {
	c.W.BulkString(exec.SessionOf(c).User().Name())
	return nil
}

// ACL USERS

func users(c *command.Ctx) error { return writeStrings(c, usersOf(c).Names()) }

// ACL LIST

func list(c *command.Ctx) error { return writeStrings(c, usersOf(c).Lines()) }

func writeStrings(c *command.Ctx, list []string) error {
	c.W.Array(len(list))
	for _, s := range list {
		c.W.BulkString(s)
	}
	return nil
}

// ACL CAT [category]

func cat(c *command.Ctx) error {
	switch len(c.Argv) {
	case 2:
		c.W.Array(len(command.CategoryNames))
		for _, cat := range command.CategoryNames {
			c.W.BulkString(cat.Name)
		}
		return nil
	case 3:
	default:
		return c.ErrUsage()
	}
	names, known := usersOf(c).Commands().InCategory(command.Text(c.Argv[2]))
	if !known {
		name := command.Text(c.Argv[2])
		return command.ReplyError("ERR Unknown category '" + name[:min(len(name), 128)] + "'")
	}
	return writeStrings(c, names)
}

// ACL GETUSER username

func getUser(c *command.Ctx) error {
	hideArgs(c)
	u := usersOf(c).Get(string(c.Argv[2]))
	if u == nil {
		c.W.Null()
		return nil
	}
	hasRoles := len(u.Roles()) > 0 // other users get the reply of Valkey 9.1, which lacks that field
	if hasRoles {
		c.W.Map(8)
	} else {
		c.W.Map(7)
	}
	c.W.BulkString("flags")
	flags := u.Flags()
	c.W.Set(len(flags))
	for _, f := range flags {
		c.W.BulkString(f)
	}
	c.W.BulkString("passwords")
	_ = writeStrings(c, u.Passwords())
	writeParts(c, u.Parts())
	if !hasRoles {
		return nil
	}
	c.W.BulkString("roles")
	return writeStrings(c, u.Roles())
}

// writeParts writes the selectors of a user or role as five map entries.
func writeParts(c *command.Ctx, parts []acl.Part) {
	writePart(c, parts[0])
	c.W.BulkString("selectors")
	c.W.Array(len(parts) - 1)
	for _, p := range parts[1:] {
		c.W.Map(4)
		writePart(c, p)
	}
}

// writePart writes a selector's commands, keys, channels and databases as four map entries.
func writePart(c *command.Ctx, p acl.Part) {
	for _, pair := range [...][2]string{
		{"commands", p.Commands}, {"keys", p.Keys}, {"channels", p.Channels}, {"databases", p.Databases},
	} {
		c.W.BulkString(pair[0])
		c.W.BulkString(pair[1])
	}
}

// ACL GENPASS [bits]

// The default and the largest size of a password, in bits. Each hexadecimal digit holds four.
const (
	defaultBits = 256
	maxBits     = 4096
)

func genPass(c *command.Ctx) error {
	bits := int64(defaultBits)
	switch len(c.Argv) {
	case 2:
	case 3:
		var ok bool
		if bits, ok = num.ParseInt(c.Argv[2]); !ok {
			return command.ErrNotInteger
		}
	default:
		return c.ErrUsage()
	}
	if bits <= 0 || bits > maxBits {
		return command.ReplyError("ERR ACL GENPASS argument must be the number of bits for the output password, " +
			"a positive number up to " + strconv.Itoa(maxBits))
	}
	c.W.BulkString(rng.Hex(int(bits+3) / 4))
	return nil
}

// ACL LOG [count | RESET]

// defaultLogCount is how many entries LOG shows without a count.
const defaultLogCount = 10

func log(c *command.Ctx) error {
	l := &usersOf(c).Log
	count := int64(defaultLogCount)
	switch {
	case len(c.Argv) > 3:
		return c.ErrUsage()
	case len(c.Argv) == 3 && command.Is(c.Argv[2], "reset"):
		l.Reset()
		c.W.OK()
		return nil
	case len(c.Argv) == 3:
		var ok bool
		if count, ok = num.ParseInt(c.Argv[2]); !ok {
			return command.ErrNotInteger
		}
	}
	entries := l.Latest(int(max(count, 0)))
	c.W.Array(len(entries))
	for i := range entries {
		writeEntry(c, &entries[i])
	}
	return nil
}

func writeEntry(c *command.Ctx, e *acl.Entry) {
	w := c.W
	w.Map(10)
	w.BulkString("count")
	w.Int(int64(e.Count))
	for _, pair := range [...][2]string{
		{"reason", e.Reason.String()}, {"context", e.Context.String()}, {"object", e.Object}, {"username", e.User},
	} {
		w.BulkString(pair[0])
		w.BulkString(pair[1])
	}
	w.BulkString("age-seconds")
	w.Double(float64(c.Now().MillisSince(e.Updated)) / 1000)
	w.BulkString("client-info")
	w.BulkString(e.Client)
	w.BulkString("entry-id")
	w.Int(int64(e.ID))
	w.BulkString("timestamp-created")
	w.Int(int64(e.Created))
	w.BulkString("timestamp-last-updated")
	w.Int(int64(e.Updated))
}

// ACL DRYRUN username command [arg ...]

func dryRun(c *command.Ctx) error {
	c.HideFrom(4) // the command does not run, so it cannot mark its own secrets
	s := exec.SessionOf(c)
	us := usersOf(c)
	u := us.Get(string(c.Argv[2]))
	if u == nil {
		return command.ReplyError("ERR User '" + command.Text(c.Argv[2]) + "' not found")
	}
	argv := c.Argv[3:]
	spec := command.Select(exec.EngineOf(c).Table.Lookup(argv[0]), argv)
	switch {
	case spec == nil:
		return command.ReplyError("ERR Command '" + command.Text(argv[0]) + "' not found")
	case !spec.ArityOK(len(argv)):
		return command.ErrArity(spec)
	}
	d := us.Check(u, &acl.Request{Spec: spec, Argv: argv, DB: s.DB})
	if d.Reason == acl.Granted {
		c.W.OK()
	} else {
		c.W.BulkString(d.Explain(u, spec, argv))
	}
	return nil
}
