package acl

import (
	"errors"
	"fmt"
	"strings"
)

// CheckLine validates a config file line "user name rules...", given the words after
// "user". It tolerates unknown commands, which may be defined later. The error is the
// message to report for the line.
func (us *Users) CheckLine(words []string) error {
	line := append([]string{"user"}, words...)
	rules, unmatched := mergeSelectors(words[1:])
	if unmatched != nil {
		return declarationError(line[unmatched.index], errUnmatched)
	}
	p := us.blank()
	e := editor{us, &p}
	for i, r := range rules {
		if err := e.apply(ruleOf(r)); err != nil && !errors.Is(err, errUnknown) {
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
	if errors.As(us.applyAll(&p, words[1:]), &wrong) {
		return fmt.Errorf("Error loading ACL rule '%s' for the user named '%s': %w",
			redacted(wrong.Rule), name, wrong.Err)
	}
	us.Commit(&Edit{name, p})
	return nil
}

// Replacement is a complete set of users parsed from an ACL file. If the file lacks the default
// user, that user has its initial state.
type Replacement struct{ users map[string]*profile }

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

// Parse parses the content of an ACL file. One error lists all problems; it is the
// reply to ACL LOAD without its code. file is the name that the error uses.
func (us *Users) Parse(content []byte, file string) (*Replacement, error) {
	f := fileReader{us: us, name: file, to: map[string]*profile{}}
	for i, line := range strings.Split(joinAtNUL(string(content)), "\n") {
		f.line = i + 1
		f.read(strings.Trim(line, " \t\r\n"))
	}
	if f.errors.Len() > 0 {
		return nil, errors.New(f.errors.String() +
			"WARNING: ACL errors detected, no change to the previously active ACL rules was performed")
	}
	if f.to[DefaultName] == nil {
		f.to[DefaultName] = new(us.open())
	}
	return &Replacement{f.to}, nil
}

// joinAtNUL removes everything from a NUL to the end of its line, including the newline, which joins that line to the
// next. Valkey reads such a malformed file the same way.
func joinAtNUL(text string) string {
	var b strings.Builder
	for line := range strings.SplitAfterSeq(text, "\n") {
		b.WriteString(cut(line))
	}
	return b.String()
}

// fileReader reads an ACL file line by line.
type fileReader struct {
	us     *Users
	name   string
	line   int // current line number, starting at 1
	to     map[string]*profile
	errors strings.Builder
}

func (f *fileReader) read(line string) {
	if line == "" {
		return
	}
	words := strings.Split(line, " ")
	if words[0] == "role" {
		f.errorf("%s:%d: %s. ", f.name, f.line, errRoles)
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
	p.updateUnrestricted()
}

// applyRules applies the rules in words to p. It reports every unknown command, but only the first of any other errors,
// because that may cause the rest.
func (f *fileReader) applyRules(p *profile, words []string) {
	rules, unmatched := mergeSelectors(words)
	if unmatched != nil {
		f.errorf("%s:%d: Unmatched parenthesis in selector definition.", f.name, f.line)
		return
	}
	e := editor{f.us, p}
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

// Replace replaces all users with those of r and returns the deleted ones. A user that
// remains keeps its *User. The caller has locked all partitions.
func (us *Users) Replace(r *Replacement) (gone []*User) {
	for name, u := range us.byName {
		if !r.Has(name) {
			gone = append(gone, u)
			us.remove(name)
		}
	}
	for name, p := range r.users {
		us.Commit(&Edit{name, *p})
	}
	return gone
}
