// Package acl decides who may do what. It owns users and their passwords, the rules
// that grant them commands, keys, channels and databases, and the ACL log of denials.
//
//	acl.go       all users
//	user.go      one user
//	role.go      selectors that several users share
//	selector.go  a set of permissions; a user has one or more
//	rules.go     the rules that ACL SETUSER accepts
//	commands.go  the commands that rules can name, and the databases they need
//	check.go     whether a user may run a command line
//	readable.go  the keys that a user may read
//	audience.go  the values that the same users can read
//	change.go    what the audit log learns of a change
//	log.go       ACL LOG
//	file.go      users and roles as lines of a file
//
// A command rule sets or clears bits in the selector when it is applied, so checking a
// command means testing one bit. The rule's text is kept for display. A session whose
// user may do everything (User.Unrestricted) skips all checks.
//
// Users change only while all partitions are locked, so the holder of any worker lock may read
// them without a lock. The ACL log has its own lock, and its counters are atomic.
package acl

import (
	"errors"
	"maps"
	"slices"

	"sigrun/internal/command"
)

// DefaultName is the name of the user that a connection has before it
// authenticates.
const DefaultName = "default"

// Options configure a set of users.
type Options struct {
	// Sentinel selects Sentinel's commands from Rows, instead of a data server's.
	Sentinel bool
	// Rows are the commands that rules can name.
	Rows []*command.Spec
	// Databases is the number of databases.
	Databases int
	// OpenChannels reports whether a new user may use all channels
	// (acl-pubsub-default); nil means no.
	OpenChannels func() bool
	// Warn takes a line for the log; nil drops it.
	Warn func(line string)
}

// Users holds all users and roles of a server.
type Users struct {
	// Log is the ACL log of denials.
	Log Log
	// Changed, unless nil, is called for each user or role that changes.
	Changed func(Change)

	opt         Options
	commands    *Commands
	byName      map[string]*User
	roles       map[string]*Role
	defaultUser *User // the default user, which is always there
	super       *User
	audiences   Audiences
}

// New returns a set that holds only the default user, who may do everything without a
// password.
func New(o Options) *Users {
	us := &Users{opt: o, commands: NewCommands(o.Rows, o.Sentinel), roles: map[string]*Role{}}
	us.audiences.users = us
	us.defaultUser = &User{name: DefaultName, profile: us.open()}
	us.super = &User{name: "(superuser)", profile: us.open()}
	us.byName = map[string]*User{DefaultName: us.defaultUser}
	return us
}

// Commands returns the commands that rules can name.
func (us *Users) Commands() *Commands { return us.commands }

// Default is the default user.
func (us *Users) Default() *User { return us.defaultUser }

// Superuser may do everything, and never changes. It is in no list, so no client can log in as it.
func (us *Users) Superuser() *User { return us.super }

// Get returns the named user, or nil.
func (us *Users) Get(name string) *User { return us.byName[name] }

// Names are the names of all users in ascending order.
func (us *Users) Names() []string { return slices.Sorted(maps.Keys(us.byName)) }

// Lines returns all roles and then all users as lines of an ACL file, each sorted by name.
func (us *Users) Lines() (lines []string) {
	for _, name := range us.RoleNames() {
		lines = append(lines, "role "+name+" "+us.roles[name].Describe())
	}
	for _, name := range us.Names() {
		lines = append(lines, "user "+name+" "+us.byName[name].Describe())
	}
	return lines
}

// Authenticate returns the user that name and password log in, or nil.
func (us *Users) Authenticate(name, password []byte) *User {
	if u := us.byName[string(name)]; u != nil && u.accepts(password) {
		return u
	}
	return nil
}

// A RuleError reports an invalid rule.
type RuleError struct {
	Rule string
	Err  error // one of the reasons in rules.go

	index  int  // position of the rule's first word; set only for errUnmatched
	ofRole bool // the rule was meant for a role
}

// Error is the reply to ACL SETUSER or ACL SETROLE, without its code.
func (e *RuleError) Error() string {
	if errors.Is(e.Err, errUnmatched) {
		return "Unmatched parenthesis in acl selector starting at '" + cut(e.Rule) + "'."
	}
	subcommand := "SETUSER"
	if e.ofRole {
		subcommand = "SETROLE"
	}
	return "Error in ACL " + subcommand + " modifier '" + cut(e.Rule) + "': " + e.Err.Error()
}

// Edit prepares the result of applying rules to the named user, who need not exist yet.
// Nothing changes until Commit. The error is a *RuleError.
func (us *Users) Edit(name string, rules []string) (*Edit, error) {
	p := us.blank()
	if u := us.byName[name]; u != nil {
		p = u.profile.clone()
	}
	if err := us.editorOf(&p).applyAll(rules); err != nil {
		return nil, err
	}
	return &Edit{name, p}, nil
}

// Edit is a prepared change to a user.
type Edit struct {
	name string
	p    profile
}

// Describe returns the rules that the user would have after e, as ACL LIST shows them.
func (e *Edit) Describe() string { return (&User{name: e.name, profile: e.p}).Describe() }

// Roles returns the names of the roles that the user would hold after e. The slice belongs to e.
func (e *Edit) Roles() []string { return e.p.roles }

// RevokesLogin reports whether u admits a client that it would refuse after e.
func (e *Edit) RevokesLogin(u *User) bool {
	isRemoved := func(hash string) bool { return !slices.Contains(e.p.passwords, hash) }
	losesPassword := !e.p.noPass && (u.noPass || slices.ContainsFunc(u.passwords, isRemoved))
	return u.on && (!e.p.on || losesPassword)
}

// Commit applies e and returns the user. The caller has locked all partitions, and has deleted no role since it got e.
func (us *Users) Commit(e *Edit) *User {
	us.resolve(&e.p)
	u := us.byName[e.name]
	if u == nil {
		u = &User{name: e.name}
		us.byName[e.name] = u
	}
	before := u.profile
	u.profile = e.p
	us.report(u, before)
	return u
}

// Delete removes a user and returns it, or nil if there is none. The default user
// cannot be deleted. The caller has locked all partitions.
func (us *Users) Delete(name string) *User {
	u := us.byName[name]
	if u == nil || u == us.defaultUser {
		return nil
	}
	us.remove(name)
	return u
}

// SetDefaultPassword makes password the default user's only password (requirepass). If
// it is empty, the user needs none. Calling undo right afterwards reverts the change.
// The caller has locked all partitions.
func (us *Users) SetDefaultPassword(password string) (undo func()) {
	p := &us.defaultUser.profile
	before := *p
	p.passwords, p.noPass = nil, password == ""
	if password != "" {
		p.passwords = []string{hashPassword([]byte(password))}
	}
	return func() { p.passwords, p.noPass = before.passwords, before.noPass }
}

// RequirePassword gives the default user of r this password, unless it has one.
func (r *Replacement) RequirePassword(password string) {
	if p := r.users[DefaultName]; len(p.passwords) == 0 {
		p.passwords, p.noPass = []string{hashPassword([]byte(password))}, false
	}
}

// ValidName reports whether name is a valid user name. It must be a single word in an
// ACL file.
func ValidName(name []byte) bool { return !hasBlanks(string(name)) }

// applyAll applies rules. A selector in parentheses may span several elements of rules. The error is a *RuleError.
func (e *editor) applyAll(rules []string) error {
	merged, unmatched := mergeSelectors(rules)
	if unmatched != nil {
		return unmatched
	}
	for _, r := range merged {
		if err := e.apply(ruleOf(r)); err != nil {
			return &RuleError{Rule: r, Err: err, ofRole: e.isRole}
		}
	}
	return nil
}

// mergeSelectors joins the words of each selector, from its "(" to its ")", into one rule.
func mergeSelectors(words []string) (merged []string, err *RuleError) {
	open := -1
	text := ""
	for i, w := range words {
		closes := w != "" && w[len(w)-1] == ')'
		switch {
		case open < 0 && w != "" && w[0] == '(' && !closes:
			open, text = i, w
		case open < 0:
			merged = append(merged, w)
		default:
			text += " " + cut(w)
			if closes {
				merged = append(merged, text)
				open = -1
			}
		}
	}
	if open >= 0 {
		return nil, &RuleError{Rule: words[open], Err: errUnmatched, index: open}
	}
	return merged, nil
}

// blank is a user without rules: switched off, allowed nothing.
func (us *Users) blank() profile { return profile{selectors: []*selector{us.newSelector()}} }

// open returns the default user's initial profile: enabled, without a password, and allowed everything.
func (us *Users) open() profile {
	p := profile{on: true, noPass: true, selectors: []*selector{us.newSelector()}}
	s := p.selectors[0]
	s.setAll(true)
	s.allKeys, s.allChannels = true, true
	us.resolve(&p)
	return p
}

func (us *Users) newSelector() *selector {
	return newSelector(len(us.commands.rows), us.opt.OpenChannels != nil && us.opt.OpenChannels())
}

func (us *Users) warn(line string) {
	if us.opt.Warn != nil {
		us.opt.Warn(line)
	}
}
