package acl

import (
	"slices"
	"strings"
)

// Change says what has happened to a user or a role. It holds no password and no hash.
type Change struct {
	Name      string
	IsRole    bool
	Rights    string // the new rules as ACL LIST shows them, without the passwords; "" after a deletion
	Passwords bool   // a password was added or removed
}

// report tells Users.Changed how u differs from its earlier profile, if it does.
func (us *Users) report(u *User, before profile) {
	if us.Changed == nil {
		return
	}
	change := Change{Name: u.name, Rights: u.rights(), Passwords: !slices.Equal(before.passwords, u.passwords)}
	if change.Passwords || change.Rights != before.rights() {
		us.Changed(change)
	}
}

// remove deletes a user.
func (us *Users) remove(name string) {
	delete(us.byName, name)
	us.audiences.index.Store(nil)
	if us.Changed != nil {
		us.Changed(Change{Name: name})
	}
}

// rights describes p without its passwords.
func (p *profile) rights() string {
	u := User{profile: *p}
	u.passwords = nil
	return u.Describe()
}

// passwordSigns are the first characters of the rules that add or remove a password or its hash.
const passwordSigns = "><#!"

// IsPasswordRule reports whether a rule of ACL SETUSER holds a password or a hash.
func IsPasswordRule(rule []byte) bool {
	return len(rule) > 0 && strings.IndexByte(passwordSigns, rule[0]) >= 0
}
