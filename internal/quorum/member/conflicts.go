package member

import (
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"sigrun/internal/acl"
	"sigrun/internal/config"
	"sigrun/internal/quorum"
	"sigrun/internal/sys/logs"
)

// conflicts tells the operator which settings and users are not in effect on this member.
//
// The group's values override older ones in the files. A conflict arises while a member catches up after its start,
// and lasts until the two agree. A later CONFIG SET causes none: it has just taken effect, and the operator may be
// about to update the file.
//
// The methods need all partitions locked, except for current.
type conflicts struct {
	config *config.Store
	acl    *acl.Users
	logf   logs.Func

	// These fields hold the values from the config files and the command line. They are empty if the server became a
	// member at runtime.
	settings   map[config.ID]string
	users      map[string]string // ACL rules by user name
	roles      map[string]string // ACL rules by role name
	password   string            // requirepass
	wantsLogin bool              // the files require clients to authenticate

	ignored []string        // names of configured settings that the group overrides
	failed  map[string]bool // names of settings whose shared value could not be applied
	found   atomic.Pointer[quorum.Conflicts]
}

// usersName stands for all users in quorum.Conflicts, because INFO must not reveal their names. The log has them.
const usersName = "ACL users"

// noteFiles remembers the settings and users before any shared ones apply.
func (c *conflicts) noteFiles() {
	cfg, users := c.config, c.acl
	c.settings, c.users, c.password = map[config.ID]string{}, map[string]string{}, cfg.String(config.RequirePass)
	for _, id := range config.All() {
		if cfg.IsGiven(id) {
			c.settings[id] = cfg.Text(id)
		}
	}
	var names []string
	if cfg.String(config.ACLFile) != "" {
		names = users.Names()
	}
	for _, words := range cfg.Directives().Users {
		names = append(names, words[0])
	}
	for _, name := range names {
		c.users[name] = users.Get(name).Describe()
	}
	c.roles = users.DescribeRoles()
	c.wantsLogin = c.password != "" || !users.Default().Open()
}

// current returns the conflicts that the last update found.
func (c *conflicts) current() quorum.Conflicts {
	if found := c.found.Load(); found != nil {
		return *found
	}
	return quorum.Conflicts{}
}

// update recomputes the conflicts after the shared settings or users have changed.
func (c *conflicts) update(shared *quorum.Shared, catchingUp bool) {
	ignored := c.overridden(shared)
	isOpen := c.wantsLogin && c.acl.Default().Open()
	if !catchingUp {
		ignored = slices.DeleteFunc(ignored, func(name string) bool { return !slices.Contains(c.ignored, name) })
		isOpen = isOpen && c.current().Open
	}
	c.ignored = ignored
	c.found.Store(&quorum.Conflicts{
		Ignored: strings.Join(ignored, " and "),
		Failed:  strings.Join(slices.Sorted(maps.Keys(c.failed)), " and "),
		Open:    isOpen,
	})
}

// overridden returns the names of the settings whose values in the files are not in effect, in order.
func (c *conflicts) overridden(shared *quorum.Shared) (names []string) {
	for id, value := range c.settings {
		_, isShared := shared.Settings[id.Name()]
		if isShared && id != config.RequirePass && c.config.Text(id) != value {
			names = append(names, id.Name())
		}
	}
	if c.password != "" && !c.acl.Default().HasPassword(c.password) {
		names = append(names, config.RequirePass.Name())
	}
	if c.usersDiffer() || c.rolesDiffer() {
		names = append(names, usersName)
	}
	slices.Sort(names)
	return names
}

// usersDiffer reports whether the files define users that differ from the users in effect. An extra user in effect
// counts too, because the operator may have removed it from the file.
func (c *conflicts) usersDiffer() bool {
	if len(c.users) == 0 {
		return false
	}
	inEffect := map[string]string{}
	for _, name := range c.acl.Names() {
		if name != acl.DefaultName || c.users[name] != "" {
			inEffect[name] = c.acl.Get(name).Describe()
		}
	}
	return !maps.Equal(inEffect, c.users)
}

// rolesDiffer reports whether the files define roles that differ from the roles in effect.
func (c *conflicts) rolesDiffer() bool {
	return len(c.roles) > 0 && !maps.Equal(c.acl.DescribeRoles(), c.roles)
}
