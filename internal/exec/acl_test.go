package exec

import (
	"strings"
	"testing"

	"sigrun/internal/acl"
	"sigrun/internal/exec/exectest"
	"sigrun/internal/exec/session"
	"sigrun/internal/notify/pubsub"
)

func TestOnlyAuthorizeRecordsDenials(t *testing.T) {
	r := newWorkerRig(t)
	s := r.Connect()
	s.LogIn(r.User("ada", "on +get ~a*"))
	spec, argv := r.Parse("get a")
	_, ok := r.w.acl.authorize(s, spec, argv, 0, acl.TopLevel)
	exectest.Equal(t, "her own key", ok, true)
	r.w.frame.begin(s, spec, argv)
	exectest.Equal(t, "all keys", r.w.frame.ctx.Caller.ReadsAllKeys(), false)
	spec, argv = r.Parse("get " + strings.Repeat("b", 5000))
	exectest.Equal(t, "Check", r.w.acl.check(s.User(), spec, argv, 0).Reason, acl.DeniedKey)
	exectest.Equal(t, "entries so far", len(r.Sessions.Users.Log.Latest(1)), 0)
	_, ok = r.w.acl.authorize(s, spec, argv, 0, acl.InScript)
	exectest.Equal(t, "another key", ok, false)
	clear(argv[1])
	e := r.Sessions.Users.Log.Latest(1)[0]
	exectest.Equal(t, "context", e.Context, acl.InScript)
	exectest.Equal(t, "bytes kept of the key", strings.Count(e.Object, "b"), 4096)
	exectest.Contains(t, "client", e.Client, " user=ada ")
}

func TestCertificateNamesTheFirstEnabledUser(t *testing.T) {
	r := newWorkerRig(t)
	s := r.Connect()
	r.User("bob", "off")
	ada := r.User("ada", "on")
	_, ok := r.w.acl.logInByCertificate(s, []string{"bob"})
	exectest.Equal(t, "a disabled user", ok, false)
	exectest.Equal(t, "denials", r.Sessions.Users.Log.Denied(acl.DeniedCert), 1)
	r.w.acl.logInByCertificate(s, []string{"eve", "bob", "ada", "default"})
	exectest.Equal(t, "user", s.User(), ada)
}

func TestNewRulesCloseForbiddenSubscribers(t *testing.T) {
	r := newWorkerRig(t)
	allowed, forbidden, author := r.Connect(), r.Connect(), r.Connect()
	allowed.Subscribe(pubsub.Channel, []byte("a"))
	forbidden.Subscribe(pubsub.Pattern, []byte("a*"))
	author.Subscribe(pubsub.Shard, []byte("b"))
	c := r.Load(author, "acl setuser default")
	r.User("default", "resetchannels &a")
	r.w.world.ACLChanged()
	c.W.OK()
	exectest.Equal(t, "flags of the allowed one", allowed.Flags()&(session.Closing|session.Restricted),
		session.Restricted)
	exectest.Equal(t, "the others close", forbidden.Is(session.Closing) && author.Conn.Closing(), true)
	exectest.Equal(t, "last reply", r.Received(author), "+OK")
}
