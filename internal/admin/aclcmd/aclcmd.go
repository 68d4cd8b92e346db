// Package aclcmd implements ACL. It shows and changes users, reports denials, and
// stores users in files.
//
//	aclcmd.go the commands
//	roles.go  the commands for roles
//	show.go   GETUSER, LOG, DRYRUN and the other read-only subcommands
//	store.go  where users are kept: lines of the config file, or a file of their own
package aclcmd

import (
	"slices"
	"strings"

	"sigrun/internal/acl"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/memory/budget"
	"sigrun/internal/telemetry/history"
)

// Handlers are the subcommands of ACL by full name.
func (st *Store) Handlers() map[string]command.Handler {
	return map[string]command.Handler{
		"acl|cat":     cat,
		"acl|delrole": delRole,
		"acl|deluser": delUser,
		"acl|dryrun":  dryRun,
		"acl|genpass": genPass,
		"acl|getrole": getRole,
		"acl|getuser": getUser,
		"acl|help":    help,
		"acl|list":    list,
		"acl|load":    st.load,
		"acl|log":     log,
		"acl|roles":   roles,
		"acl|save":    st.save,
		"acl|setrole": setRole,
		"acl|setuser": setUser,
		"acl|users":   users,
		"acl|whoami":  whoAmI,
	}
}

func usersOf(c *command.Ctx) *acl.Users { return exec.EngineOf(c).ACL }

// hideArgs keeps all arguments out of the logs: they contain user names and passwords.
func hideArgs(c *command.Ctx) { c.HideFrom(2) }

// ACL SETUSER username [rule ...]

func setUser(c *command.Ctx) error {
	hideArgs(c)
	if !acl.ValidName(c.Argv[2]) {
		return command.ReplyError("ERR Usernames can't contain spaces or null characters")
	}
	us, name, rules := usersOf(c), string(c.Argv[2]), texts(c.Argv[3:])
	isNew := us.Get(name) == nil
	if lacksMemory(c, isNew, rules) {
		return budget.ErrMemory
	}
	edit, err := us.Edit(name, rules)
	if err != nil {
		return command.ReplyError("ERR " + err.Error())
	}
	us.Commit(edit)
	if !isNew { // otherwise no session acts for the user
		exec.WorldOf(c).ACLChanged()
	}
	exec.NoteEvent(c, history.ACLChange, "users changed")
	c.W.OK()
	return nil
}

func texts(args [][]byte) []string {
	all := make([]string, len(args))
	for i, arg := range args {
		all[i] = string(arg)
	}
	return all
}

// lacksMemory reports whether a change of a user or role must be refused, because nothing could free its memory again.
// Rules that add no pattern still work, so that an operator can lock a user out.
func lacksMemory(c *command.Ctx, isNew bool, rules []string) bool {
	grows := isNew || slices.ContainsFunc(rules, addsPattern)
	return grows && !c.Replayed() && exec.EngineOf(c).Limiter.Exhausted()
}

// addsPattern reports whether a rule adds a pattern of keys or channels, or a selector.
func addsPattern(rule string) bool { return strings.IndexAny(rule, "~%&(") == 0 }

// ACL DELUSER username [username ...]

func delUser(c *command.Ctx) error {
	hideArgs(c)
	for _, name := range c.Argv[2:] {
		if command.Text(name) == acl.DefaultName {
			return command.ReplyError("ERR The 'default' user cannot be removed")
		}
	}
	us := usersOf(c)
	var gone []*acl.User
	for _, name := range c.Argv[2:] {
		if u := us.Delete(string(name)); u != nil {
			gone = append(gone, u)
		}
	}
	exec.WorldOf(c).ACLChanged()
	exec.NoteEvent(c, history.ACLChange, "users changed")
	c.W.Int(int64(len(gone)))
	endSessions(c, gone)
	return nil
}

// endSessions closes the connections of deleted users. If the caller is one of them, it gets its
// reply first.
func endSessions(c *command.Ctx, gone []*acl.User) {
	if len(gone) == 0 {
		return
	}
	isGone := map[*acl.User]bool{}
	for _, u := range gone {
		isGone[u] = true
	}
	exec.WorldOf(c).EachSession(func(s *session.Session) {
		switch {
		case !isGone[s.User()]:
		case s == exec.SessionOf(c):
			s.Quit()
		default:
			s.Kill(nil)
		}
	})
}

// ACL HELP

func help(c *command.Ctx) error {
	c.Help(
		"CAT [<category>]",
		"    List the command categories, or the commands in one category.",
		"DELROLE <rolename> [<rolename> ...]",
		"    Delete roles that no user holds.",
		"DELUSER <username> [<username> ...]",
		"    Delete users and close their connections.",
		"DRYRUN <username> <command> [<arg> ...]",
		"    Check whether the user may run the command, without running it.",
		"GENPASS [<bits>]",
		"    Generate a random password (256 bits by default).",
		"GETROLE <rolename>",
		"    Show the rules of a role, and the users who hold it.",
		"GETUSER <username>",
		"    Show the rules of a user.",
		"LIST",
		"    Show all roles and users in the format of the ACL file.",
		"LOAD",
		"    Read the users from the ACL file.",
		"LOG [<count> | RESET]",
		"    Show recent denials, or clear them.",
		"ROLES",
		"    Show the names of all roles.",
		"SAVE",
		"    Write the users to the ACL file.",
		"SETROLE <rolename> [<rule> ...]",
		"    Create a role, or change its rules.",
		"SETUSER <username> [<rule> ...]",
		"    Create a user, or change its rules.",
		"USERS",
		"    Show the names of all users.",
		"WHOAMI",
		"    Show which user this connection is logged in as.",
	)
	return nil
}
