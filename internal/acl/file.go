package acl

import (
	"errors"
	"fmt"
	"strings"

	"sigrun/internal/base/textfile"
)

// CheckLine validates a config file line "user name rules...", given the words after
// "user". It tolerates unknown commands and roles, which may be defined later. The error is the
// message to report for the line.
func (us *Users) CheckLine(words []string) error {
	line := append([]string{"user"}, words...)
	rules, unmatched := mergeSelectors(words[1:])
	if unmatched != nil {
		return declarationError(line[unmatched.index], errUnmatched)
	}
	p := us.blank()
	e := us.editorOf(&p)
	for i, r := range rules {
		err := e.apply(ruleOf(r))
		mayBeDefinedLater := errors.Is(err, errUnknown) || errors.Is(err, errNoRole)
		if err != nil && !mayBeDefinedLater {
			return declarationError(line[i], err)
		}
	}
	return nil
}

// declarationError formats the error for an invalid "user" line. To match Valkey's text exactly, word is not the
// invalid rule but the word two before it.
func declarationError(word string, err error) error {
	return fmt.Errorf("Error in user declaration '%s': %w", redacted(word), err)
}

// redacted returns a rule without the password or hash that it may hold.
func redacted(rule string) string {
	if i := strings.IndexAny(rule, passwordSigns); i >= 0 {
		return rule[:i+1] + "(redacted)"
	}
	return rule
}

// Define creates the user that a config file line declares. Call it only before the
// server starts. The error is a line for the log.
func (us *Users) Define(words []string) error {
	name := words[0]
	if hasBlanks(name) {
		return errors.New("Spaces not allowed in ACL usernames")
	}
	p := us.blank()
	var wrong *RuleError
	if errors.As(us.editorOf(&p).applyAll(words[1:]), &wrong) {
		return fmt.Errorf("Error loading ACL rule '%s' for the user named '%s': %w",
			redacted(wrong.Rule), name, wrong.Err)
	}
	us.Commit(&Edit{name, p})
	return nil
}

// DefineRole creates the role that a config file line declares, given the words after "role". Call it before Define
// for the role's holders. The error is a line for the log.
func (us *Users) DefineRole(words []string) error {
	name, rules := words[0], words[1:]
	if len(rules) > 0 && rules[0] == "reset" { // CONFIG REWRITE marks a line that overrides an included file
		rules = rules[1:]
	}
	r, err := us.NewRole(name, rules)
	if err != nil {
		return fmt.Errorf("Error loading ACL role '%s': %w", name, withoutSecret(err))
	}
	us.PutRole(r)
	return nil
}

// withoutSecret removes from an error of NewRole the password that a misplaced rule may hold.
func withoutSecret(err error) error {
	if wrong, ok := errors.AsType[*RuleError](err); ok {
		wrong.Rule = redacted(wrong.Rule)
	}
	return err
}

// Replacement is a complete set of users and roles parsed from an ACL file. If the file lacks the default
// user, that user has its initial state.
type Replacement struct {
	users map[string]*profile
	roles map[string]*Role
}

// Has reports whether there will be a user called name.
func (r *Replacement) Has(name string) bool { return r.users[name] != nil }

// Describe returns User.Describe for each user, by name.
func (r *Replacement) Describe() map[string]string {
	rules := make(map[string]string, len(r.users))
	for name, p := range r.users {
		rules[name] = (&Edit{name, *p}).Describe()
	}
	return rules
}

// DescribeRoles returns Role.Describe for each role, by name.
func (r *Replacement) DescribeRoles() map[string]string { return describeRoles(r.roles) }

// Parse parses the content of an ACL file. One error lists all problems; it is the
// reply to ACL LOAD without its code. file is the name that the error uses.
func (us *Users) Parse(content []byte, file string) (*Replacement, error) {
	f := fileReader{us: us, name: file, to: map[string]*profile{}, roles: map[string]*Role{}}
	lines, err := textfile.Lines(content)
	if err != nil {
		f.errorf("%s: %v. ", file, err)
	}
	f.each(lines, f.readRole) // first, because a user may come before its roles
	f.each(lines, f.readUser)
	if f.errors.Len() > 0 {
		return nil, errors.New(f.errors.String() +
			"WARNING: ACL errors detected, no change to the previously active ACL rules was performed")
	}
	if f.to[DefaultName] == nil {
		f.to[DefaultName] = new(us.open())
	}
	return &Replacement{f.to, f.roles}, nil
}

// fileReader reads an ACL file line by line.
type fileReader struct {
	us     *Users
	name   string
	line   int // current line number, starting at 1
	to     map[string]*profile
	roles  map[string]*Role
	errors strings.Builder
}

// each calls read with the words of each line that is neither empty nor a comment. Only Redis 8.8 allows comments.
func (f *fileReader) each(lines []string, read func(words []string)) {
	for i, line := range lines {
		f.line = i + 1
		if line != "" && line[0] != '#' {
			read(strings.Split(line, " "))
		}
	}
}

// readRole reads a line if it defines a role.
func (f *fileReader) readRole(words []string) {
	if words[0] != "role" {
		return
	}
	if len(words) < 2 {
		f.errorf("%s:%d: role line requires a role name. ", f.name, f.line)
		return
	}
	name := words[1]
	if f.roles[name] != nil {
		f.errorf("WARNING: Duplicate role '%s' found on line %d. ", name, f.line)
		return
	}
	role, err := f.us.NewRole(name, words[2:])
	if err != nil {
		f.errorf("%s:%d: %s. ", f.name, f.line, withoutSecret(err))
		return
	}
	f.roles[name] = role
}

// readUser reads a line unless it defines a role.
func (f *fileReader) readUser(words []string) {
	if words[0] == "role" {
		return
	}
	if words[0] != "user" || len(words) < 2 {
		f.errorf("%s:%d should start with user keyword followed by the username. ", f.name, f.line)
		return
	}
	name := words[1]
	if hasBlanks(name) {
		f.errorf("'%s:%d: username '%s' contains invalid characters. ", f.name, f.line, name)
		return
	}
	if f.to[name] != nil {
		f.errorf("WARNING: Duplicate user '%s' found on line %d. ", name, f.line)
		return
	}
	p := f.us.blank()
	f.to[name] = &p
	f.applyRules(&p, words[2:])
}

// applyRules applies the rules in words to p. It reports every unknown command, but only the first of any other errors,
// because that may cause the rest.
func (f *fileReader) applyRules(p *profile, words []string) {
	rules, unmatched := mergeSelectors(words)
	if unmatched != nil {
		f.errorf("%s:%d: Unmatched parenthesis in selector definition.", f.name, f.line)
		return
	}
	e := editor{users: f.us, p: p, roles: f.roles}
	told := false
	for _, r := range rules {
		r = strings.Trim(r, "\t\r\n")
		switch err := e.apply(ruleOf(r)); {
		case errors.Is(err, errUnknown):
			f.errorf("%s:%d: Error in applying operation '%s': %s. ", f.name, f.line, r, err)
		case err != nil && !told:
			f.errorf("%s:%d: %s. ", f.name, f.line, err)
			told = true
		}
	}
}

func (f *fileReader) errorf(format string, args ...any) { fmt.Fprintf(&f.errors, format, args...) }

// Replace replaces all users and roles with those of r and returns the deleted users. A user that
// remains keeps its *User. The caller has locked all partitions.
func (us *Users) Replace(r *Replacement) (gone []*User) {
	for name, u := range us.byName {
		if !r.Has(name) {
			gone = append(gone, u)
			us.remove(name)
		}
	}
	for _, role := range r.roles {
		us.PutRole(role)
	}
	for name, p := range r.users {
		us.Commit(&Edit{name, *p})
	}
	for name := range us.roles {
		if r.roles[name] == nil {
			us.DeleteRole(name)
		}
	}
	return gone
}
