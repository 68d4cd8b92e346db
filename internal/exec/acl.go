package exec

import (
	"strings"

	"sigrun/internal/acl"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec/session"
)

// This file applies ACL rules to sessions. Package acl decides whether a command is allowed, and this file records
// denials in ACL LOG.

// aclChecker checks permissions for one worker.
type aclChecker struct {
	w *worker

	request acl.Request // reused between checks, to keep its key buffer
}

// check reports whether u may run a command line in database db. It logs nothing.
func (c *aclChecker) check(u *acl.User, spec *command.Spec, argv [][]byte, db int) acl.Denial {
	c.request.Spec, c.request.Argv, c.request.DB = spec, argv, db
	d := c.w.engine.ACL.Check(u, &c.request)
	if len(argv) > maxKeptArgs {
		c.request = acl.Request{}
	}
	return d
}

// requestFor describes the running command in database db to package acl. The result is valid until the next check.
func (c *aclChecker) requestFor(cmd *command.Ctx, db int) *acl.Request {
	c.request.Spec, c.request.Argv, c.request.DB = cmd.Spec, cmd.Argv, db
	return &c.request
}

// authorize checks a command line of s in database db and logs a denial. It runs on the
// loop of s.
func (c *aclChecker) authorize(
	s *session.Session, spec *command.Spec, argv [][]byte, db int, in acl.Context,
) (d acl.Denial, ok bool) {
	if !s.Is(session.Restricted) {
		return d, true
	}
	d = c.check(s.User(), spec, argv, db)
	if d.Reason == acl.Granted {
		return d, true
	}
	c.logDenial(s, d.Reason, in, d.Object(spec, argv), s.User().Name())
	return d, false
}

// maxLoggedName is how many bytes of a name ACL LOG keeps. A denied client must not be
// able to fill the memory.
const maxLoggedName = 4096

// logDenial adds an entry to ACL LOG. It runs on the loop of s.
func (c *aclChecker) logDenial(s *session.Session, why acl.Reason, in acl.Context, object, user string) {
	c.w.engine.ACL.Log.Add(acl.Entry{
		Reason: why, Context: in,
		Object: strings.Clone(object[:min(len(object), maxLoggedName)]),
		User:   strings.Clone(user[:min(len(user), maxLoggedName)]),
		Client: string(c.w.turn.view().AppendInfo(nil, s)), Updated: c.w.turn.now,
	}, int(c.w.engine.Config.Int(config.ACLLogMaxLen)))
}

// logInByCertificate logs s in as the first enabled user among the names of its
// certificate. If there is none, s stays as it is and ACL LOG gets an entry.
func (c *aclChecker) logInByCertificate(s *session.Session, names []string) (name string, ok bool) {
	for _, name = range names {
		if u := c.w.engine.ACL.Get(name); u != nil && u.On() {
			s.LogIn(u)
			return name, true
		}
	}
	if name != "" {
		c.logDenial(s, acl.DeniedCert, acl.TopLevel, "", name)
	}
	return "", false
}
