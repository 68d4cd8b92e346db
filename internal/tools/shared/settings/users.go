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

// users compares roles and users with those of the same names, and the commands that they can run.
func (c *comparison) users() {
	if err := cmp.Or(c.source.usersErr, c.target.usersErr); err != nil {
		text := fmt.Sprintf("Users were not compared (%v).", err)
		c.add(Difference{Kind: User, Name: "users", Risk: Unknown, Text: text})
		if c.target.isOpen() && !c.source.isOpen() {
			c.add(Difference{Kind: User, Name: "password", Risk: Access, Text: "The target needs no password."})
		}
		return
	}
	for _, name := range slices.Sorted(maps.Keys(c.source.roles)) {
		if c.canCopyRole(name) && !c.sameRole(name) {
			text := fmt.Sprintf("Role %q is missing on the target, or has other permissions there.", name)
			c.add(Difference{Kind: User, Name: fmt.Sprintf("role %q", name), Text: text, commands: c.setRole(name)})
		}
	}
	names := slices.AppendSeq(slices.Collect(maps.Keys(c.source.users)), maps.Keys(c.target.users))
	for _, name := range union(names) {
		if d := c.user(name); d.Text != "" {
			c.add(d)
		}
	}
	c.replicaLogin()
	isManaged := c.source.settingsErr != nil // such a service disables what any other server needs
	c.disabledCommands("source", cmp.Or(Unknown.when(isManaged), Access), c.source.commands, c.target.commands)
	c.disabledCommands("target", "", c.target.commands, c.source.commands)
}

// user returns a difference, which has no text if there is none.
func (c *comparison) user(name string) Difference {
	want, have := c.source.users[name], c.target.users[name]
	d := Difference{Kind: User, Name: fmt.Sprintf("user %q", name), Risk: Access.when(c.grantsMore(want, have))}
	switch {
	case want == nil && d.Risk != "":
		d.Text = fmt.Sprintf("Only the target has user %q, who needs no password.", name)
	case want == nil:
	case have == nil:
		d.Text = fmt.Sprintf("User %q is missing on the target.", name)
		if c.isShared() {
			d.Text += fmt.Sprintf(" A copy needs a password, and gets only the keys %v.", c.Keys.Reversed())
		}
		if !c.isShared() || !want.noPass {
			d.commands = c.setUser(name, c.confine(want))
		}
	case c.isShared() && c.differingAspects(c.confine(want), have) == "":
	default:
		c.replaceUser(&d, name, *want, have)
	}
	return d
}

// grantsMore reports whether a user of the target may let in somebody, or allow something, that the source did not.
// Either user may be nil.
func (c *comparison) grantsMore(want, have *account) bool {
	switch {
	case have == nil || !have.on, c.source.isOpen() && c.source.unrestricted(c.source.users[acl.DefaultName]):
		return false
	case want == nil || !want.on:
		return have.noPass
	}
	isSame := c.samePermissions(c.source.permissions(want), c.target.permissions(have))
	return have.noPass && !want.noPass || !isSame && !c.source.unrestricted(want)
}

// replaceUser completes the difference for a user that both sides have. A copy must lock nobody out who is needed.
func (c *comparison) replaceUser(d *Difference, name string, want account, have *account) {
	dependent := c.target.dependentOn(name)
	if dependent != "" && !want.noPass {
		want.hashes = union(want.hashes, have.hashes...)
	}
	aspects := c.differingAspects(&want, have)
	if aspects == "" {
		return
	}
	d.Text = fmt.Sprintf("User %q differs on the target: %s.", name, aspects)
	if have.on && have.noPass && !(want.on && want.noPass) {
		d.Text += " There it needs no password."
	}
	login := c.source.login
	switch {
	case c.isShared():
		d.Text += " It is not replaced, because other applications may use it."
	case dependent == "":
		d.commands = c.setUser(name, &want)
	case have.noPass && c.canLogInAnew():
		auth := []remote.Command{{"AUTH", login.User, login.Password}}
		d.NewLogin = true
		d.commands = slices.Concat(c.setUser(login.User, c.source.users[login.User]), auth, c.setUser(name, &want))
	case !c.source.unrestricted(&want):
		d.Text += " A copy could lock out " + dependent + "."
	case want.noPass && !have.noPass:
		d.Text += " Only the target has a password, which is needed by " + dependent + "."
	case have.noPass && !want.noPass:
		d.Text += " A password would lock out " + dependent + ", so set one on the target first."
	default:
		d.Text += " A copy keeps the target's passwords too, for " + dependent + "."
		d.commands = c.setUser(name, &want)
	}
}

// canLogInAnew reports whether the tool's login to the source can serve the target's replicas and Sentinels, and the
// tool itself. That user must not be needed on the target with another password.
func (c *comparison) canLogInAnew() bool {
	name := c.source.login.User
	want, have := c.source.users[name], c.target.users[name]
	if !c.MayLogInAnew || !c.source.unrestricted(want) || want.noPass {
		return false
	}
	return have == nil || have.noPass || c.target.dependentOn(name) == "" || c.differingAspects(want, have) == ""
}

// replicaLogin gives a server the new login for its primary, if it has needed no password so far.
func (c *comparison) replicaLogin() {
	name := c.target.replicaUser()
	losesLogin := func(d Difference) bool { return d.NewLogin && d.Name == fmt.Sprintf("user %q", name) }
	if name == "" || !slices.ContainsFunc(c.found, losesLogin) {
		return
	}
	c.add(Difference{
		Kind: User, Name: "masteruser and masterauth", Text: "The target's replicas will need a password.",
		commands: []remote.Command{
			configSet("masteruser", c.source.login.User), configSet("masterauth", c.source.login.Password),
			{"CLIENT", "KILL", "TYPE", "master"}, // the link's old user may have lost its permissions
		},
	})
}

// replicaUser returns the user that replicas log in as, or "" if there are none. All are taken to be set up alike.
func (s *Server) replicaUser() string {
	if s.InGroup() || !s.info.IsReplica() && len(Replicas(s.info)) == 0 {
		return ""
	}
	return cmp.Or(s.settings["primaryuser"].value, acl.DefaultName)
}

// dependentOn says who must remain able to log in to s as a user, or returns "".
func (s *Server) dependentOn(user string) string {
	switch {
	case user == s.login.User:
		return "this tool"
	case user == s.replicaUser():
		return "the target's replicas"
	case slices.Contains(s.sentinels, user):
		return "the target's Sentinels"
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
	summarize := func(table Commands, selectors []selector) (summaries []string) {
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
	names := c.target.commands.matching(c.source.commands.Has)
	for _, s := range selectors {
		for _, rule := range s.commands {
			name := rule[1:]
			if name != containerOf(name) && c.source.commands.Has(name) && c.target.commands.Has(name) {
				names = append(names, name)
			}
		}
	}
	return union(names)
}

// canCopyRole reports whether the target has roles, and changing this one can lock nobody out who is needed.
func (c *comparison) canCopyRole(role string) bool {
	for name, user := range c.target.users {
		isNeeded := c.isShared() || c.target.dependentOn(name) != ""
		if isNeeded && slices.Contains(user.roles, role) && !c.sameRole(role) {
			return false
		}
	}
	return c.target.commands.lists("acl|setrole")
}

func (c *comparison) sameRole(name string) bool {
	have := c.target.roles[name]
	return have != nil && c.samePermissions(c.source.roles[name].selectors, have.selectors)
}

func (c *comparison) setRole(name string) []remote.Command {
	blank := remote.Command{"ACL", "SETROLE", name, "clearselectors", "resetkeys", "alldbs", "-@all"}
	return []remote.Command{append(blank, rulesFor(c.translate(c.source.roles[name].selectors))...)}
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
			commands = append(commands, c.setRole(role)...)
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
	if release(c.source.info["redis_version"]) >= release("7.2.0") || c.source.info.IsSigrun() {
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
	return slices.DeleteFunc(names, source.Has)
}
