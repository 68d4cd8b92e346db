package acl

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"slices"
	"strings"
)

// User is an identity that clients authenticate as. Sessions hold the pointer, which
// stays the same until the user is deleted. Its content changes only while all partitions are locked.
type User struct {
	name string
	profile
}

// profile is a user's state, apart from the name.
type profile struct {
	on        bool
	noPass    bool
	passwords []string // SHA-256, 64 hexadecimal digits
	selectors selectors
	roles     []string // names of existing roles

	// Users.resolve derives these fields.
	effective    []*selector // the user's own selectors, and then those of its roles
	unrestricted bool        // nothing is denied
}

// Name is the user's name.
func (u *User) Name() string { return u.name }

// Unrestricted reports whether the user may do everything, so that checks can be skipped.
func (u *User) Unrestricted() bool { return u.unrestricted }

// On reports whether the user is enabled.
func (u *User) On() bool { return u.on }

// Open reports whether a connection can act as the user without a password.
func (u *User) Open() bool { return u.on && u.noPass }

// NoPass reports whether every password is accepted.
func (u *User) NoPass() bool { return u.noPass }

// Flags returns the user's flags as ACL GETUSER shows them.
func (u *User) Flags() []string {
	flags := []string{"off"}
	if u.on {
		flags[0] = "on"
	}
	if u.noPass {
		flags = append(flags, "nopass")
	}
	return flags
}

// Passwords are the hashes of the passwords, 64 hexadecimal digits each. The slice
// belongs to the User.
func (u *User) Passwords() []string { return u.passwords }

// Roles are the names of the roles that the user holds. The slice belongs to the User.
func (u *User) Roles() []string { return u.roles }

// HasPassword reports whether password is one of the user's, even if the user is switched off. It is not for logins,
// because it does not take constant time.
func (u *User) HasPassword(password string) bool {
	return slices.Contains(u.passwords, hashPassword([]byte(password)))
}

// Describe returns the user's rules as ACL LIST shows them, without the name. Applying
// them creates an equal user.
func (u *User) Describe() string {
	var b strings.Builder
	for _, f := range u.Flags() {
		b.WriteString(f + " ")
	}
	for _, p := range u.passwords {
		b.WriteString("#" + p + " ")
	}
	b.WriteString(u.selectors.describe())
	if len(u.roles) > 0 {
		b.WriteString(" " + rolePrefix + strings.Join(u.roles, ","))
	}
	return b.String()
}

// Part is a selector as ACL GETUSER shows it.
type Part struct{ Commands, Keys, Channels, Databases string }

// Parts are the user's own selectors; the first one is the root.
func (u *User) Parts() []Part { return u.selectors.parts() }

// accepts reports whether a client can log in as u with password. The comparison takes constant time.
func (u *User) accepts(password []byte) bool {
	if !u.on {
		return false
	}
	if u.noPass {
		return true
	}
	got := []byte(hashPassword(password))
	right := 0
	for _, want := range u.passwords {
		right |= subtle.ConstantTimeCompare(got, []byte(want))
	}
	return right == 1
}

func hashPassword(password []byte) string {
	sum := sha256.Sum256(password)
	return hex.EncodeToString(sum[:])
}

// clone returns a deep copy of p.
func (p *profile) clone() profile {
	q := *p
	q.passwords = slices.Clone(p.passwords)
	q.selectors = p.selectors.clone()
	q.roles = slices.Clone(p.roles)
	return q
}
