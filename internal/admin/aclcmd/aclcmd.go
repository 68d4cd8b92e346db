// Package aclcmd implements ACL. It shows and changes users, reports denials, and
// stores users in files.
//
//	aclcmd.go the commands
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
	"sigrun/internal/sys/budget"
	"sigrun/internal/telemetry/history"
)

// Handlers are the subcommands of ACL by full name.
func (st *Store) Handlers() map[string]command.Handler {
	return map[string]command.Handler{
		"acl|cat":     cat,
		"acl|deluser": delUser,
		"acl|dryrun":  dryRun,
		"acl|genpass": genPass,
		"acl|getuser": getUser,
		"acl|help":    help,
		"acl|list":    list,
		"acl|load":    st.load,
		"acl|log":     log,
		"acl|save":    st.save,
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
	rules := make([]string, 0, len(c.Argv)-3)
	for _, r := range c.Argv[3:] {
		rules = append(rules, string(r))
	}
	us := usersOf(c)
	// Nothing could free the memory of a user again. But an operator must still be able to lock one out.
	grows := us.Get(string(c.Argv[2])) == nil || slices.ContainsFunc(rules, addsPattern)
	if grows && !c.Replayed() && exec.EngineOf(c).Limiter.Exhausted() {
		return budget.ErrMemory
	}
	edit, err := us.Edit(string(c.Argv[2]), rules)
	if err != nil {
		return command.ReplyError("ERR " + err.Error())
	}
	us.Commit(edit)
	exec.WorldOf(c).ACLChanged()
	exec.NoteEvent(c, history.ACLChange, "users changed")
	c.W.OK()
	return nil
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
		"DELUSER <username> [<username> ...]",
		"    Delete users and close their connections.",
		"DRYRUN <username> <command> [<arg> ...]",
		"    Check whether the user may run the command, without running it.",
		"GENPASS [<bits>]",
		"    Generate a random password (256 bits by default).",
		"GETUSER <username>",
		"    Show the rules of a user.",
		"LIST",
		"    Show all users in the format of the ACL file.",
		"LOAD",
		"    Read the users from the ACL file.",
		"LOG [<count> | RESET]",
		"    Show recent denials, or clear them.",
		"SAVE",
		"    Write the users to the ACL file.",
		"SETUSER <username> [<rule> ...]",
		"    Create a user, or change its rules.",
		"USERS",
		"    Show the names of all users.",
		"WHOAMI",
		"    Show which user this connection is logged in as.",
	)
	return nil
}
