package settings

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sigrun/internal/acl"
	"sigrun/internal/tools/shared/remote"
)

// users compares the source's roles and users with those of the same names on the target.
func (c *comparison) users() {
	if err := cmp.Or(c.source.usersErr, c.target.usersErr); err != nil {
		c.add(User, "users", fmt.Sprintf("Users were not compared (%v).", err))
		return
	}
	for _, name := range slices.Sorted(maps.Keys(c.source.roles)) {
		if c.canCopyRole(name) && !c.sameRole(name) {
			text := fmt.Sprintf("Role %q is missing on the target, or has other permissions there.", name)
			c.add(User, fmt.Sprintf("role %q", name), text, c.setRole(name))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.source.users)) {
		c.user(name)
	}
}

func (c *comparison) user(name string) {
	label := fmt.Sprintf("user %q", name)
	want, have := *c.source.users[name], c.target.users[name]
	if have == nil {
		c.add(User, label, fmt.Sprintf("User %q is missing on the target.", name), c.setUser(name, &want)...)
		return
	}

	dependent := c.target.dependentOn(name)
	if dependent != "" && !want.noPass {
		want.hashes = union(want.hashes, have.hashes...)
	}
	aspects := c.differingAspects(&want, have)
	if aspects == "" {
		return
	}
	text := fmt.Sprintf("User %q differs on the target: %s.", name, aspects)
	if dependent == "" {
		c.add(User, label, text, c.setUser(name, &want)...)
		return
	}

	keepsAccess := want.on && slices.ContainsFunc(c.source.permissions(&want), selector.unrestricted)
	switch {
	case !keepsAccess:
		c.add(User, label, text+" A copy could lock out "+dependent+".")
	case want.noPass && !have.noPass:
		c.add(User, label, text+" Only the target has a password, which is needed by "+dependent+".")
	case have.noPass && !want.noPass:
		c.add(User, label, text+" A password would lock out "+dependent+", so set one on the target first.")
	default:
		text += " A copy keeps the target's passwords too, for " + dependent + "."
		c.add(User, label, text, c.setUser(name, &want)...)
	}
}

// dependentOn says who must remain able to log in to s as a user, or returns "". Replicas are taken to be set up like
// their primary.
func (s *Server) dependentOn(user string) string {
	switch {
	case user == s.login:
		return "this tool"
	case s.hasReplicas() && user == cmp.Or(s.settings["primaryuser"].value, acl.DefaultName):
		return "the target's replicas"
	}
	return ""
}

// differingAspects says in what a user of the source and one of the target differ, or returns "".
func (c *comparison) differingAspects(want, have *account) string {
	var aspects []string
	if want.on != have.on {
		aspects = append(aspects, "enabled on one side only")
	}
	if want.noPass != have.noPass || !slices.Equal(want.hashes, have.hashes) {
		aspects = append(aspects, "passwords")
	}
	if !c.samePermissions(c.source.permissions(want), c.target.permissions(have)) {
		aspects = append(aspects, "permissions")
	}
	return strings.Join(aspects, ", ")
}

// samePermissions reports whether selectors of the source and of the target allow the same, in any order.
func (c *comparison) samePermissions(source, target []selector) bool {
	names := c.sharedCommands(slices.Concat(source, target)...)
	summarize := func(table commandTable, selectors []selector) (summaries []string) {
		for _, s := range selectors {
			denied := func(name string) bool { return !table.permits(s.commands, name) }
			if permitted := slices.DeleteFunc(slices.Clone(names), denied); len(permitted) > 0 {
				summaries = union(summaries, fmt.Sprint(s.scope, permitted))
			}
		}
		return summaries
	}
	return slices.Equal(summarize(c.source.commands, source), summarize(c.target.commands, target))
}

// sharedCommands returns the sorted commands that both servers have. It includes the first arguments that the
// selectors name, such as "select|1".
func (c *comparison) sharedCommands(selectors ...selector) []string {
	names := c.target.commands.matching(c.source.commands.has)
	for _, s := range selectors {
		for _, rule := range s.commands {
			name := rule[1:]
			if name != containerOf(name) && c.source.commands.has(name) && c.target.commands.has(name) {
				names = append(names, name)
			}
		}
	}
	return union(names)
}

// canCopyRole reports whether the target has roles, and changing this one can lock nobody out who is needed.
func (c *comparison) canCopyRole(role string) bool {
	for name, user := range c.target.users {
		if c.target.dependentOn(name) != "" && slices.Contains(user.roles, role) && !c.sameRole(role) {
			return false
		}
	}
	return c.target.commands.lists("acl|setrole")
}

func (c *comparison) sameRole(name string) bool {
	have := c.target.roles[name]
	return have != nil && c.samePermissions(c.source.roles[name].selectors, have.selectors)
}

func (c *comparison) setRole(name string) remote.Command {
	blank := remote.Command{"ACL", "SETROLE", name, "clearselectors", "resetkeys", "alldbs", "-@all"}
	return append(blank, rulesFor(c.translate(c.source.roles[name].selectors))...)
}

// setUser returns the commands that create or replace a user on the target. They set the user's roles first, so that
// the user never gets another role of the same name. A role that cannot be copied becomes selectors of the user.
func (c *comparison) setUser(name string, user *account) (commands []remote.Command) {
	rules := slices.Clone(user.hashes)
	if user.on {
		rules = append(rules, "on")
	}
	if user.noPass {
		rules = append(rules, "nopass")
	}

	selectors := c.source.permissions(user)
	mustInline := func(role string) bool { return c.source.roles[role] == nil || !c.canCopyRole(role) }
	if len(user.roles) > 0 && !slices.ContainsFunc(user.roles, mustInline) {
		selectors = user.selectors
		rules = append(rules, "role="+strings.Join(user.roles, ","))
		for _, role := range user.roles {
			commands = append(commands, c.setRole(role))
		}
	}
	reset := remote.Command{"ACL", "SETUSER", name, "reset"}
	return append(commands, slices.Concat(reset, rules, rulesFor(c.translate(selectors))))
}

// translate returns selectors that allow on the target what the given ones allow on the source. It drops the command
// rules that the target would reject, and then adds a rule for each shared command that comes out differently. Commands
// that only the target has follow the remaining rules, as after an upgrade.
//
// Rules for keys, channels and databases stay. A target that lacks one of them rejects the whole user.
func (c *comparison) translate(selectors []selector) (translated []selector) {
	source, target := c.source.commands, c.target.commands
	for _, s := range selectors {
		rules := slices.DeleteFunc(slices.Clone(s.commands), func(rule string) bool { return !target.accepts(rule) })
		for _, name := range c.sharedCommands(s) {
			switch want, have := source.permits(s.commands, name), target.permits(rules, name); {
			case want && !have:
				rules = append(rules, "+"+name)
			case have && !want:
				rules = append(rules, "-"+name)
			}
		}
		for _, name := range c.newlyAtRisk(s) {
			if target.permits(rules, name) {
				rules = append(rules, "-"+name)
			}
		}
		translated = append(translated, selector{s.scope, rules})
	}
	return translated
}

// newlyAtRisk returns the commands that only the target has, and that the author of a selector probably meant to deny.
// Before 7.2, Redis does not list the rules that it was given, but others with the same effect on its own commands.
// For example, it turns -@dangerous into -@admin and a list of names.
func (c *comparison) newlyAtRisk(s selector) (names []string) {
	if release(c.source.info["redis_version"]) >= release("7.2.0") || c.source.isSigrun() {
		return nil
	}
	source, target := c.source.commands, c.target.commands
	if !source.permitsAll(s.commands, source.inCategory("@dangerous")) {
		names = target.inCategory("@dangerous")
	}
	permitted := func(name string) bool { return source.permits(s.commands, name) }
	if !slices.ContainsFunc(source.inCategory("@write"), permitted) {
		names = union(names, target.inCategory("@write")...)
	}
	return slices.DeleteFunc(names, source.has)
}
