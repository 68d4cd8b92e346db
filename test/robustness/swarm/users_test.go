package swarm

import (
	"crypto/tls"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

type login struct{ user, password string }

// These logins never change.
var (
	operator = login{"operator", "operator-secret"}
	appLogin = login{"app", "app-secret"}
)

const allRights = "~* &* +@all"

// loginsOf returns the logins of a generation. The next replaces the default user's password, and deletes the guest.
func loginsOf(generation int64) (defaultUser, guest login) {
	password := fmt.Sprint("secret-", generation)
	return login{"default", password}, login{fmt.Sprint("guest-", generation), password}
}

// writeACLFile returns the path of a file with generation 0.
func writeACLFile(t *testing.T) string {
	defaultUser, guest := loginsOf(0)
	var text []byte
	for _, l := range []login{operator, appLogin, carelessLogin, defaultUser, guest} {
		text = fmt.Appendf(text, "user %s on >%s %s\n", l.user, l.password, allRights)
	}
	path := filepath.Join(t.TempDir(), "users.acl")
	testkit.NoError(t, os.WriteFile(path, text, 0o600))
	return path
}

// replacePasswords begins the next generation. The members of a group keep their outdated file.
func (r *run) replacePasswords() {
	generation := r.replacedPasswords.Load()
	oldDefault, oldGuest := loginsOf(generation)
	var sessions []*testkit.Client
	for _, n := range r.nodes() {
		session := n.Dial()
		session.MustDo("AUTH", oldDefault.user, oldDefault.password)
		session.MustDo("AUTH", oldGuest.user, oldGuest.password)
		sessions = append(sessions, session)
	}

	defaultUser, guest := loginsOf(generation + 1)
	setPassword := oneOf(r.choices, "CONFIG SET requirepass %s", "ACL SETUSER default resetpass >%s")
	r.configure(setPassword, defaultUser.password)
	r.configure("ACL SETUSER %s on >%s %s", guest.user, guest.password, allRights)
	r.configure("ACL DELUSER %s", oldGuest.user)
	if !r.setup.quorum {
		r.configure("ACL SAVE")
	}

	// A server that has closed the guest's session has applied all three changes.
	for _, session := range sessions {
		session.ReadAll()
	}
	r.replacedPasswords.Add(1)
}

// tryRevokedLogins knocks at all ports. It does so even while the other applications are paused.
func tryRevokedLogins(c *client) {
	c.run.inRound.RUnlock()
	defer c.run.inRound.RLock()
	for {
		refused := knock(c, oneOf(c.random, c.run.addrs...), c.run.tls)
		for _, addr := range c.run.localAddrs {
			refused = knock(c, addr, nil) && refused
		}
		if refused {
			c.rounds.Add(1)
		}
		time.Sleep(thinkTime)
		harness.Must(c.run.t.Context().Err())
	}
}

// knock checks that a server admits nobody without a valid login, and reports whether it has judged the passwords.
func knock(c *client, addr string, config *tls.Config) (refused bool) {
	commands := [][]string{{"DBSIZE"}}
	for generation := range c.run.replacedPasswords.Load() {
		defaultUser, guest := loginsOf(generation)
		commands = append(commands, command("AUTH", defaultUser.password), command("AUTH", guest.user, guest.password))
	}
	conn := dial(addr, config)
	if conn == nil {
		return false
	}
	defer conn.Close()
	replies, err := conn.TryPipeline(commands...)
	for i, reply := range replies {
		c.expect(reply.IsError(), "%s answers %q with %s, want a refusal", addr, commands[i], reply)
	}
	return err == nil && replies[len(replies)-1].Cause() == "WRONGPASS"
}
