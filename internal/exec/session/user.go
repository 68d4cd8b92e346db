package session

import "sigrun/internal/acl"

// User is the session's user. Another loop may ask only if it has locked all shards,
// or while the session is blocked.
func (s *Session) User() *acl.User { return s.user }

// SetUser makes u the session's user. It does not change whether s has authenticated.
func (s *Session) SetUser(u *acl.User) {
	s.user = u
	s.Set(Restricted, !u.Free())
}

// LogIn makes u the session's user. The caller has checked the credentials.
func (s *Session) LogIn(u *acl.User) {
	s.SetUser(u)
	s.Set(Authenticated, true)
}

// LogOut makes s the default user, authenticated only if that needs no password.
func (s *Session) LogOut() {
	u := s.registry.Users.Default()
	s.SetUser(u)
	s.Set(Authenticated, u.Open())
}

// LoggedIn reports whether s may run commands: it gave a password, or none is needed.
func (s *Session) LoggedIn() bool {
	return s.Is(Authenticated) || s.registry.Users.Default().Open()
}
