package acl

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Role is a named set of selectors, as in Valkey 9.2. A user who holds the role has these selectors after its own, so a
// role can only add permissions. A Role never changes; PutRole replaces it.
type Role struct {
	name      string
	selectors selectors
}

// Describe returns the role's rules as ACL LIST shows them, without the name.
func (r *Role) Describe() string { return r.selectors.describe() }

// Parts are the role's selectors; the first one is the root.
func (r *Role) Parts() []Part { return r.selectors.parts() }

// Role returns the named role, or nil.
func (us *Users) Role(name string) *Role { return us.roles[name] }

// RoleNames are the names of all roles in ascending order.
func (us *Users) RoleNames() []string { return slices.Sorted(maps.Keys(us.roles)) }

// DescribeRoles returns Role.Describe for each role, by name.
func (us *Users) DescribeRoles() map[string]string { return describeRoles(us.roles) }

func describeRoles(roles map[string]*Role) map[string]string {
	rules := make(map[string]string, len(roles))
	for name, r := range roles {
		rules[name] = r.Describe()
	}
	return rules
}

// Holders returns the names of the users who hold a role, in ascending order.
func (us *Users) Holders(role string) (names []string) {
	for name, u := range us.byName {
		if slices.Contains(u.roles, role) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// NewRole returns a role with only these rules. Nothing changes until PutRole. The error is the reply to ACL SETROLE,
// without its code.
func (us *Users) NewRole(name string, rules []string) (*Role, error) {
	return us.buildRole(name, us.blank(), rules)
}

// EditRole is like NewRole, but adds the rules to those of the named role, if that role exists.
func (us *Users) EditRole(name string, rules []string) (*Role, error) {
	if old := us.roles[name]; old != nil {
		return us.buildRole(name, profile{selectors: old.selectors.clone()}, rules)
	}
	return us.NewRole(name, rules)
}

func (us *Users) buildRole(name string, p profile, rules []string) (*Role, error) {
	if err := checkRoleName(name); err != nil {
		return nil, err
	}
	e := editor{users: us, p: &p, isRole: true}
	if err := e.applyAll(rules); err != nil {
		return nil, err
	}
	return &Role{name, p.selectors}, nil
}

// checkRoleName refuses a name that could not be read back from a file, or from the list in a "role=" rule.
func checkRoleName(name string) error {
	isUnprintable := func(c rune) bool { return c <= ' ' || c > '~' }
	switch {
	case name == "":
		return errors.New("Role names can't be empty")
	case strings.ContainsFunc(name, isUnprintable):
		return errors.New("Role names can only contain printable ASCII characters")
	case strings.Contains(name, ","):
		return errors.New("Role names can't contain commas")
	case strings.ContainsAny(name, `"'\`):
		return errors.New("Role names can't contain quotes or backslashes")
	}
	return nil
}

// PutRole adds or replaces a role, with immediate effect on its holders. The caller has locked all partitions.
func (us *Users) PutRole(r *Role) {
	old := us.roles[r.name]
	us.roles[r.name] = r
	for _, name := range us.Holders(r.name) {
		us.resolve(&us.byName[name].profile)
	}
	if us.Changed != nil && (old == nil || old.Describe() != r.Describe()) {
		us.Changed(Change{Name: r.name, IsRole: true, Rights: r.Describe()})
	}
}

// CheckUnassigned returns an error if a user holds one of the roles. The error is the reply to ACL DELROLE, without its
// code.
func (us *Users) CheckUnassigned(roles []string) error {
	for _, role := range roles {
		if len(us.Holders(role)) > 0 {
			return fmt.Errorf("Role '%s' is assigned to one or more users. Remove it from them first.", role)
		}
	}
	return nil
}

// DeleteRole removes a role, also from the users who hold it, and reports whether the role existed. The caller has
// locked all partitions.
func (us *Users) DeleteRole(role string) bool {
	if us.roles[role] == nil {
		return false
	}
	for _, name := range us.Holders(role) {
		p := us.byName[name].clone()
		p.roles = slices.DeleteFunc(p.roles, func(held string) bool { return held == role })
		us.Commit(&Edit{name, p})
	}
	delete(us.roles, role)
	if us.Changed != nil {
		us.Changed(Change{Name: role, IsRole: true})
	}
	return true
}

// resolve computes the fields of p that permission checks read, so that a check never looks up a role.
func (us *Users) resolve(p *profile) {
	p.effective = slices.Clone(p.selectors)
	for _, name := range p.roles {
		p.effective = append(p.effective, us.roles[name].selectors...)
	}
	p.unrestricted = slices.ContainsFunc(p.effective, (*selector).unrestricted)
	us.audiences.changed(p)
}
