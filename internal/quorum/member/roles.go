package member

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/quorum"
	"sigrun/internal/sys/logs"
)

// This file shares ACL roles, in the same way as sharing.go shares users.

// ACL SETROLE rolename [rule ...]

func (d *driver) setRole(c *command.Ctx, _ command.Handler) error {
	name, rules := string(c.Argv[2]), texts(c.Argv[3:])
	return d.sharing.share(c, func() (*quorum.Shared, string, error) {
		role, err := d.ACL.EditRole(name, rules)
		if err != nil {
			return nil, "", command.ReplyError("ERR " + err.Error())
		}
		return &quorum.Shared{Roles: map[string][]byte{name: []byte(role.Describe())}}, "+OK\r\n", nil
	})
}

// ACL DELROLE rolename [rolename ...]

func (d *driver) deleteRoles(c *command.Ctx, _ command.Handler) error {
	names := texts(c.Argv[2:])
	return d.sharing.share(c, func() (*quorum.Shared, string, error) {
		if err := d.ACL.CheckUnassigned(names); err != nil {
			return nil, "", command.ReplyError("ERR " + err.Error())
		}
		gone := map[string][]byte{}
		for _, name := range names {
			if d.ACL.Role(name) != nil {
				gone[name] = nil
			}
		}
		return &quorum.Shared{Roles: gone}, ":" + strconv.Itoa(len(gone)) + "\r\n", nil
	})
}

// sharedRoles converts the rules of roles, by name, to a value for quorum.Shared.Roles.
func sharedRoles(described map[string]string) map[string][]byte {
	roles := make(map[string][]byte, len(described))
	for name, rules := range described {
		roles[name] = []byte(rules)
	}
	return roles
}

// applyRoles creates or replaces the roles that shared has rules for.
func (sh *sharing) applyRoles(shared *quorum.Shared) {
	for _, name := range slices.Sorted(maps.Keys(shared.Roles)) {
		if rules := shared.Roles[name]; rules != nil {
			sh.applyRole(name, string(rules))
		}
	}
}

func (sh *sharing) applyRole(name, rules string) {
	users := sh.d.ACL
	if old := users.Role(name); old != nil && old.Describe() == rules {
		return
	}
	sh.d.Logf(logs.Notice, "This member takes the group's rules for the role %q.", name)
	role, err := users.NewRole(name, strings.Split(rules, " "))
	if err != nil { // the old rules may allow more than the new ones
		sh.d.Logf(logs.Warning, "This member cannot apply the role %q, which now grants nothing: %v", name, err)
		role, err = users.NewRole(name, nil)
	}
	if err == nil {
		users.PutRole(role)
	}
}

// dropRoles deletes the roles that the group does not have. A user from this member's files may still hold such a
// role, and then loses it.
func (sh *sharing) dropRoles(shared *quorum.Shared) {
	for _, name := range sh.d.ACL.RoleNames() {
		rules, isShared := shared.Roles[name]
		if rules == nil && (isShared || shared.AllUsers) {
			sh.d.ACL.DeleteRole(name)
			sh.d.Logf(logs.Notice, "The group has deleted the role %q.", name)
		}
	}
}
