// Package access applies ACL rules to sessions. Package acl judges a command line;
// this package turns a denial into the reply and into an entry of ACL LOG.
package access

import (
	"strings"

	"sigrun/internal/acl"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/turn"
)

// Checker checks permissions for one worker.
type Checker struct {
	Turn    *turn.Turn
	Users   *acl.Users
	Config  *config.Store
	Tracker Tracker

	request acl.Request // reused, because it holds room for keys
}

// Check reports whether u may run a command line in database db. It logs nothing.
func (c *Checker) Check(u *acl.User, spec *command.Spec, argv [][]byte, db int) acl.Denial {
	c.request.Spec, c.request.Argv, c.request.DB = spec, argv, db
	d := c.Users.Check(u, &c.request)
	if len(argv) > maxKeptArgs {
		c.request = acl.Request{}
	}
	return d
}

// maxKeptArgs is the longest command line whose room a Checker keeps.
const maxKeptArgs = 16 << 10

// ReadsAllKeys reports whether s may read every key with this command line.
func (c *Checker) ReadsAllKeys(s *session.Session, spec *command.Spec, argv [][]byte) bool {
	if !s.Is(session.Restricted) {
		return true
	}
	c.request.Spec, c.request.Argv, c.request.DB = spec, argv, s.DB
	return c.Users.ReadsAllKeys(s.User(), &c.request)
}

// MayUsePrefixes is ReadsAllKeys for the keys with these prefixes, and for writing too if asked.
func (c *Checker) MayUsePrefixes(s *session.Session, cmd *command.Ctx, prefixes []string, write bool) bool {
	if !s.Is(session.Restricted) {
		return true
	}
	c.request.Spec, c.request.Argv, c.request.DB = cmd.Spec, cmd.Argv, cmd.Tx.DB()
	return c.Users.MayUsePrefixes(s.User(), &c.request, prefixes, write)
}

// MayUseKey reports whether the running command of s may read, or with write change, a key that
// it does not name.
func (c *Checker) MayUseKey(s *session.Session, cmd *command.Ctx, key []byte, write bool) bool {
	if !s.Is(session.Restricted) {
		return true
	}
	c.request.Spec, c.request.Argv, c.request.DB = cmd.Spec, cmd.Argv, cmd.Tx.DB()
	return c.Users.MayUseKey(s.User(), &c.request, key, write)
}

// ReadablePatterns returns glob patterns for all keys that MayUseKey lets the running command of s read.
func (c *Checker) ReadablePatterns(s *session.Session, cmd *command.Ctx) []string {
	if c.ReadsAllKeys(s, cmd.Spec, cmd.Argv) {
		return []string{"*"}
	}
	c.request.Spec, c.request.Argv, c.request.DB = cmd.Spec, cmd.Argv, cmd.Tx.DB()
	return c.Users.ReadablePatterns(s.User(), &c.request)
}

// NoPermission returns the reply to a denied command.
func NoPermission(why string) error { return command.ReplyError("NOPERM " + why) }

// Authorize checks a command line of s in database db and logs a denial. It runs on the
// loop of s.
func (c *Checker) Authorize(
	s *session.Session, spec *command.Spec, argv [][]byte, db int, in acl.Context,
) (d acl.Denial, ok bool) {
	if !s.Is(session.Restricted) {
		return d, true
	}
	d = c.Check(s.User(), spec, argv, db)
	if d.Reason == acl.Granted {
		return d, true
	}
	c.LogDenial(s, d.Reason, in, d.Object(spec, argv), s.User().Name())
	return d, false
}

// ContextOf is where s sends its commands, as ACL LOG shows it.
func ContextOf(s *session.Session) acl.Context {
	if s.Is(session.InMulti) {
		return acl.InTransaction
	}
	return acl.TopLevel
}

// maxLoggedName is how many bytes of a name ACL LOG keeps. A denied client must not be
// able to fill the memory.
const maxLoggedName = 4096

// LogDenial adds an entry to ACL LOG. It runs on the loop of s.
func (c *Checker) LogDenial(s *session.Session, why acl.Reason, in acl.Context, object, user string) {
	c.Users.Log.Add(acl.Entry{
		Reason: why, Context: in,
		Object: strings.Clone(object[:min(len(object), maxLoggedName)]),
		User:   strings.Clone(user[:min(len(user), maxLoggedName)]),
		Client: string(c.Turn.View().AppendInfo(nil, s)), Updated: c.Turn.Now,
	}, int(c.Config.Int(config.ACLLogMaxLen)))
}

// LogInByCertificate logs s in as the first enabled user among the names of its
// certificate. If there is none, s stays as it is and ACL LOG gets an entry.
func (c *Checker) LogInByCertificate(s *session.Session, names []string) (name string, ok bool) {
	for _, name = range names {
		if u := c.Users.Get(name); u != nil && u.On() {
			s.LogIn(u)
			return name, true
		}
	}
	if name != "" {
		c.LogDenial(s, acl.DeniedCert, acl.TopLevel, "", name)
	}
	return "", false
}
