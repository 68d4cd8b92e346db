package console

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"sync"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/tools/shared/gateway"
)

// link is the token that signs in once. It is safe for concurrent use.
type link struct {
	mu    sync.Mutex
	token string
}

func (l *link) current() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.token
}

// redeem reports whether token is the current one, and replaces it if so.
func (l *link) redeem(token string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if digestOf(token) != digestOf(l.token) {
		return false
	}
	l.token = rng.Hex(tokenDigits)
	return true
}

// loginForm has a token, or a user and a password, or nothing for single sign-on.
type loginForm struct {
	Token    string  `json:"token"`
	User     string  `json:"user"`
	Password *string `json:"password"`
}

func loginFailed(message string) error { return &failure{http.StatusUnauthorized, "login", message} }

// logIn starts a session, and returns its token.
func (r *request) logIn(form loginForm) (any, error) {
	start := r.logInByProxy
	switch {
	case form.Token != "":
		start = r.logInByLink
	case form.Password != nil:
		start = r.logInByPassword
	}
	s, err := start(form)
	if err != nil {
		return nil, err
	}
	return map[string]string{"session": r.console.sessions.add(s)}, nil
}

// logInByLink does not ask the server, so that the console opens while that is down.
func (r *request) logInByLink(form loginForm) (*session, error) {
	c := r.console
	if !c.link.redeem(form.Token) {
		return nil, loginFailed("This link is no longer valid. Use the latest link in the console's output.")
	}
	c.LinkUsed()
	s := c.newSession(Credentials{c.Server.User, c.Server.Password})
	s.owner = true
	return s, nil
}

func (r *request) logInByProxy(loginForm) (*session, error) {
	identity := r.console.identityOf(r.http)
	login, known := r.console.SSOUsers[identity]
	switch {
	case identity == "":
		return nil, loginFailed("")
	case !known:
		return nil, loginFailed(fmt.Sprintf("The console has no ACL user for %q.", identity))
	}
	s := r.console.newSession(login)
	s.identity = identity
	return s, nil
}

func (r *request) logInByPassword(form loginForm) (*session, error) {
	c := r.console
	wait, refund := c.logins.charge(c.browserOf(r.http), c.Clock.Mono())
	if wait > 0 {
		message := fmt.Sprintf("Too many logins have failed. Try again in %d seconds.", int(wait.Seconds())+1)
		return nil, &failure{http.StatusTooManyRequests, "login", message}
	}
	// With a name, the connection logs in even if the password is empty. It is never the user of a client certificate.
	s := c.newSession(Credentials{cmp.Or(form.User, "default"), *form.Password})
	needsPassword, err := s.gateway.NeedsPassword(r.ctx)
	if err == nil && needsPassword {
		refund()
		return s, nil
	}
	s.end()
	switch {
	case errors.Is(err, gateway.ErrRevoked):
		return nil, loginFailed("The user or the password is wrong.")
	case err != nil:
		return nil, err
	}
	return nil, loginFailed("This user has no password, and cannot sign in through this form. " +
		"Open the link in the console's output.")
}

func (r *request) logOut(struct{}) (any, error) {
	r.session.end()
	return nil, nil
}

// unlock lets the session make changes for a while, or ends that.
func (r *request) unlock(in struct{ Unlocked bool }) (any, error) {
	if r.console.ReadOnly {
		return nil, &failure{http.StatusForbidden, "refused", "This console is read-only."}
	}
	until := clock.Mono(0)
	if in.Unlocked {
		until = r.console.Clock.Mono().Add(unlockedFor)
	}
	r.session.unlockedUntil.Store(until)
	return nil, nil
}
