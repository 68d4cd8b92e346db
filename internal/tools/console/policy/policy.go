// Package policy decides which commands a console session may send.
//
// It only restricts what the user's ACL rules allow. It guards against mistakes, and keeps a browser from gaining
// privileges because the console runs on the server's machine. An unknown command counts as a change.
package policy

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"sync"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/module/builtin"
)

// Code says what a user can do about a Refusal.
type Code string

// The values of Code.
const (
	Never       Code = "refused"
	Locked      Code = "locked"  // unlock the session
	Unconfirmed Code = "confirm" // type the node's name
)

// Refusal is why a command is not sent.
type Refusal struct {
	Code    Code
	Message string
}

// Error implements error.
func (r *Refusal) Error() string { return r.Message }

// Caller describes who wants to send a command, and how.
type Caller struct {
	User, Password string

	Owner     bool // has used the link that the console printed, and so has access to its machine anyway
	ReadOnly  bool // the console was started with --read-only
	Unlocked  bool
	Confirmed bool // has typed the name of the node
	OwnConn   bool // the connection is not shared, so a command may change its state
}

// Check returns a *Refusal unless the caller may send the command line, which must not be empty.
func (c Caller) Check(line []string) error {
	refuse := func(code Code, why string) error {
		return &Refusal{code, fmt.Sprintf("%.40s %s", Title(line), why)}
	}
	for _, rule := range unsupported {
		if is(line, rule.commands) {
			return refuse(Never, rule.why)
		}
	}
	switch {
	case is(line, stateful) && !c.OwnConn:
		return refuse(Never, "works only at the prompt")
	case trustsLoopback(line) && !c.Owner:
		return refuse(Never, "is allowed only if you sign in with the link that the console prints")
	case !Changes(line):
		return nil
	case c.ReadOnly:
		return refuse(Never, "may change the server, and this console is read-only")
	case c.mayLockOut(line):
		return refuse(Never, "could lock you out. Make this change as another user, or with sigrun cli")
	case !c.Unlocked:
		return refuse(Locked, "may change the server, and this session is read-only")
	case isDestructive(line) && !c.Confirmed:
		return refuse(Unconfirmed, "can destroy data or interrupt the service")
	}
	return nil
}

// CheckUnlocked returns a *Refusal unless the caller may make changes. action names one that is not a single command.
func (c Caller) CheckUnlocked(action string) error {
	switch {
	case c.ReadOnly:
		return &Refusal{Never, action + " is not allowed, because this console is read-only"}
	case !c.Unlocked:
		return &Refusal{Locked, action + " requires an unlocked session"}
	}
	return nil
}

// Changes reports whether a command line may change data, the server or other clients.
func Changes(line []string) bool {
	switch {
	case is(line, "acl|log"):
		return len(line) > 2 && lower(line[2]) == "reset"
	case is(line, looking), is(line, stateful), shardAction(line) == "list":
		return false
	case is(line, flaggedReadOnly):
		return true
	}
	spec := specOf(line)
	if spec == nil {
		return true
	}
	isHelp := strings.HasSuffix(spec.Name, "|help")
	isRead := spec.Is(command.ReadOnly) && !spec.Any(command.Write|command.Admin|command.SideEffects)
	return !isHelp && !isRead
}

// shardAction returns the word after QUORUM SHARD, or "" for any other line.
func shardAction(line []string) string {
	if len(line) > 2 && is(line, "quorum|shard") {
		return lower(line[2])
	}
	return ""
}

func isDestructive(line []string) bool { return is(line, destructive) || shardAction(line) == "remove" }

// Title returns the name of a command line, such as CONFIG SET.
func Title(line []string) string {
	if spec := specOf(line); spec != nil {
		return strings.ToUpper(strings.ReplaceAll(spec.Name, "|", " "))
	}
	return strings.ToUpper(line[0])
}

var specs = sync.OnceValue(func() map[string]*command.Spec {
	byName := map[string]*command.Spec{}
	for _, spec := range builtin.Commands() {
		byName[lower(spec.Name)] = spec
		for _, sub := range spec.Sub {
			byName[lower(sub.Name)] = sub
		}
	}
	return byName
})

// names returns what a line may be called, the more exact name first.
func names(line []string) []string {
	switch {
	case strings.Contains(line[0], "|"):
		return nil
	case len(line) == 1:
		return []string{lower(line[0])}
	}
	return []string{lower(line[0]) + "|" + lower(line[1]), lower(line[0])}
}

// lower returns a keyword as a server may read it. Those that are written in C stop at a zero byte.
func lower(word string) string {
	word, _, _ = strings.Cut(word, "\x00")
	return strings.ToLower(word)
}

func specOf(line []string) *command.Spec {
	for _, name := range names(line) {
		if spec := specs()[name]; spec != nil {
			return spec
		}
	}
	return nil
}

// is reports whether a line is one of the commands or subcommands in a list of full names.
func is(line []string, list string) bool {
	own := names(line)
	for name := range strings.FieldsSeq(list) {
		if slices.Contains(own, name) {
			return true
		}
	}
	return false
}

// trustsLoopback reports whether a server may allow a line only because it comes from its own machine.
func trustsLoopback(line []string) bool {
	if is(line, "config|set") {
		for pair := range slices.Chunk(line[2:], 2) {
			if id, known := config.Lookup(lower(pair[0])); known && id.Flags()&config.Protected != 0 {
				return true
			}
		}
	}
	return is(line, "debug module|load module|loadex module|unload")
}

// mayLockOut reports whether a line takes anything from the caller's own user, except a password that the caller has
// not signed in with. That is the last step of a rotation.
func (c Caller) mayLockOut(line []string) bool {
	if is(line, "acl|deluser") {
		return slices.Contains(line[2:], c.User)
	}
	if !is(line, "acl|setuser") || len(line) < 3 || line[2] != c.User {
		return false
	}
	return slices.ContainsFunc(line[3:], func(rule string) bool {
		if strings.IndexAny(rule, "<!") == 0 {
			return rule == "<"+c.Password || rule == fmt.Sprintf("!%x", sha256.Sum256([]byte(c.Password)))
		}
		grants := strings.IndexAny(rule, "+~%&>#(") == 0 || is([]string{rule}, "on allkeys allchannels allcommands")
		return !grants
	})
}
