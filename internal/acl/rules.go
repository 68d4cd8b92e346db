package acl

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/command/catalog"
	"sigrun/internal/net/resp"
)

// Reasons why a rule is invalid, as reported to clients and in the log.
var (
	errNoRole  = errors.New("The specified ACL role does not exist")
	errUnknown = errors.New("Unknown command or category name in ACL")
	errRule    = errors.New("Syntax error")
	errAllKeys = errors.New(
		"Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have any effect. Try 'resetkeys' to start with an empty list of patterns")
	errAllChans = errors.New(
		"Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not have any effect. Try 'resetchannels' to start with an empty list of channels")
	errNoPass = errors.New("The password you are trying to remove from the user does not exist")
	errHash   = errors.New(
		"The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters")
	errFirstArg  = errors.New("Allowing first-arg of a subcommand is not supported")
	errDBRange   = errors.New("The provided database ID is out of range")
	errUnmatched = errors.New("Wrong format")
)

// rule is one argument of ACL SETUSER. whole is the full argument, used for patterns and passwords. text ends at the
// first NUL, and is used for everything else.
type rule struct{ whole, text string }

func ruleOf(word string) rule { return rule{word, cut(word)} }

// cut is s up to its first NUL.
func cut(s string) string {
	s, _, _ = strings.Cut(s, "\x00")
	return s
}

// lower converts the ASCII letters of s to lower case and leaves all other bytes alone.
func lower(s string) string {
	b := []byte(s)
	for i, c := range b {
		if c >= 'A' && c <= 'Z' {
			b[i] = c + 'a' - 'A'
		}
	}
	return string(b)
}

// hasBlanks reports whether s contains white space or a NUL. Patterns and names must not, because an ACL file with them
// could not be parsed.
func hasBlanks(s string) bool { return strings.ContainsAny(s, " \t\n\v\f\r\x00") }

// editor changes a profile by rules.
type editor struct {
	users  *Users
	p      *profile
	roles  map[string]*Role // the roles that rules can name
	isRole bool             // p is a role's, so only rules about selectors are valid
}

// editorOf returns an editor for a user's profile.
func (us *Users) editorOf(p *profile) *editor { return &editor{users: us, p: p, roles: us.roles} }

// userWords are the keyword rules that apply to the user as a whole.
var userWords = map[string]func(e *editor){
	"on":     func(e *editor) { e.p.on = true },
	"off":    func(e *editor) { e.p.on = false },
	"nopass": func(e *editor) { e.p.noPass, e.p.passwords = true, nil },
	"resetpass": func(e *editor) {
		e.p.noPass, e.p.passwords = false, nil
	},
	"resetroles": func(e *editor) { e.p.roles = nil },
	"reset":      func(e *editor) { *e.p = e.users.blank() },
	// These two rules do nothing, because RESTORE payloads are always validated.
	"sanitize-payload":      func(*editor) {},
	"skip-sanitize-payload": func(*editor) {},
}

// rolePrefix begins the rule that replaces a user's roles with a comma-separated list.
const rolePrefix = "role="

// apply applies one rule. After an error the profile must be discarded.
func (e *editor) apply(r rule) error {
	if r.whole == "" {
		return nil
	}
	if e.isRole {
		return e.changeSelectors(r)
	}
	if f := userWords[lower(r.text)]; f != nil {
		f(e)
		return nil
	}
	switch first := r.whole[0]; {
	case first == '>' || first == '#':
		return e.addPassword(r)
	case first == '<' || first == '!':
		return e.removePassword(r)
	case strings.HasPrefix(lower(r.text), rolePrefix):
		return e.setRoles(strings.Split(r.whole[len(rolePrefix):], ","))
	}
	return e.changeSelectors(r)
}

// changeSelectors applies a rule that is valid for both users and roles. The rule is not empty.
func (e *editor) changeSelectors(r rule) error {
	switch {
	case lower(r.text) == "clearselectors":
		e.p.selectors = e.p.selectors[:1]
		return nil
	case r.whole[0] == '(' && r.whole[len(r.whole)-1] == ')':
		return e.addSelector(r.whole[1 : len(r.whole)-1])
	}
	return e.users.change(e.p.selectors[0], r)
}

func (e *editor) setRoles(names []string) error {
	if slices.Contains(names, "") {
		return errRule
	}
	e.p.roles = nil
	for _, name := range names {
		if e.roles[name] == nil {
			return errNoRole
		}
		if !slices.Contains(e.p.roles, name) {
			e.p.roles = append(e.p.roles, name)
		}
	}
	return nil
}

// password returns the hash for a password rule, which holds either the plain password (> and <) or the hash (# and !).
func password(r rule) (hash string, err error) {
	rest := r.whole[1:]
	if r.whole[0] == '>' || r.whole[0] == '<' {
		return hashPassword([]byte(rest)), nil
	}
	const digits = "0123456789abcdef"
	if len(rest) != 64 || strings.Trim(rest, digits) != "" {
		return "", errHash
	}
	return rest, nil
}

func (e *editor) addPassword(r rule) error {
	hash, err := password(r)
	if err != nil {
		return err
	}
	if !slices.Contains(e.p.passwords, hash) {
		e.p.passwords = append(e.p.passwords, hash)
	}
	e.p.noPass = false
	return nil
}

func (e *editor) removePassword(r rule) error {
	hash, err := password(r)
	if err != nil {
		return err
	}
	i := slices.Index(e.p.passwords, hash)
	if i < 0 {
		return errNoPass
	}
	e.p.passwords = slices.Delete(e.p.passwords, i, i+1)
	return nil
}

// addSelector adds a selector with the rules in text, which may be quoted as in a config file. An unclosed quote gives
// a selector without rules, as in Valkey.
func (e *editor) addSelector(text string) error {
	s := e.users.newSelector()
	words, ok := resp.AppendWords(nil, []byte(text))
	if !ok {
		words = nil
	}
	for _, w := range words {
		if err := e.users.change(s, ruleOf(string(w))); err != nil {
			return err
		}
	}
	e.p.selectors = append(e.p.selectors, s)
	return nil
}

// selectorWords are the keyword rules that apply to a selector.
var selectorWords = map[string]func(s *selector){
	"allkeys":       func(s *selector) { s.allKeys, s.keys = true, nil },
	"~*":            func(s *selector) { s.allKeys, s.keys = true, nil },
	"resetkeys":     func(s *selector) { s.allKeys, s.keys = false, nil },
	"allchannels":   func(s *selector) { s.allChannels, s.channels = true, nil },
	"&*":            func(s *selector) { s.allChannels, s.channels = true, nil },
	"resetchannels": func(s *selector) { s.allChannels, s.channels = false, nil },
	"alldbs":        func(s *selector) { s.allDBs, s.dbs = true, nil },
	"resetdbs":      func(s *selector) { s.allDBs, s.dbs = false, nil },
	"allcommands":   func(s *selector) { s.setAll(true) },
	"+@all":         func(s *selector) { s.setAll(true) },
	"nocommands":    func(s *selector) { s.setAll(false) },
	"-@all":         func(s *selector) { s.setAll(false) },
}

// change applies one rule to a selector.
func (us *Users) change(s *selector, r rule) error {
	if f := selectorWords[lower(r.text)]; f != nil {
		f(s)
		return nil
	}
	switch {
	case r.text == "":
		return errRule
	case r.text[0] == '~':
		return s.addKeys(r.whole[1:], reads|writes)
	case r.text[0] == '%':
		return s.addMarkedKeys(r.whole)
	case r.text[0] == '&':
		return s.addChannels(r.whole[1:])
	case len(r.text) >= 3 && lower(r.text[:3]) == "db=":
		return s.setDBs(r.text[3:])
	case r.text[0] == '+' || r.text[0] == '-':
		return us.changeCommands(s, r.text[0], r.text[1:])
	}
	return errRule
}

// addMarkedKeys adds a key pattern with explicit permissions, such as "%R~cache:*".
func (s *selector) addMarkedKeys(whole string) error {
	if s.allKeys {
		return errAllKeys
	}
	var a access
	for i := 1; i < len(whole); i++ {
		switch c := whole[i] | 0x20; {
		case c == 'r' && a&reads == 0:
			a |= reads
		case c == 'w' && a&writes == 0:
			a |= writes
		case whole[i] == '~' && a != 0:
			return s.addKeys(whole[i+1:], a)
		default:
			return errRule
		}
	}
	if a == 0 {
		return errRule
	}
	return s.addKeys("", a)
}

func (s *selector) addKeys(pattern string, a access) error {
	if s.allKeys {
		return errAllKeys
	}
	if hasBlanks(pattern) {
		return errRule
	}
	for i := range s.keys {
		if string(s.keys[i].text) == pattern {
			s.keys[i].access |= a
			return nil
		}
	}
	s.keys = append(s.keys, newKeyPattern(a, pattern))
	return nil
}

func (s *selector) addChannels(pattern string) error {
	if s.allChannels {
		return errAllChans
	}
	if hasBlanks(pattern) {
		return errRule
	}
	if !slices.ContainsFunc(s.channels, func(c []byte) bool { return string(c) == pattern }) {
		s.channels = append(s.channels, []byte(pattern))
	}
	return nil
}

// setDBs restricts s to a comma-separated list of database numbers. The databases need not exist. A number may have
// leading blanks and a sign.
func (s *selector) setDBs(list string) error {
	var dbs []int32
	for _, word := range strings.Split(list, ",") {
		word = strings.TrimLeft(word, " \t\n\v\f\r")
		n, err := strconv.ParseInt(word, 10, 32)
		switch {
		case errors.Is(err, strconv.ErrRange), err == nil && n < 0:
			return errDBRange
		case err != nil:
			return errRule
		}
		dbs = append(dbs, int32(n))
	}
	slices.Sort(dbs)
	s.dbs, s.allDBs = slices.Compact(dbs), false
	return nil
}

// changeCommands applies a + or - rule. name is a category, a command or a subcommand. With +, it may also be
// "command|first-argument".
func (us *Users) changeCommands(s *selector, sign byte, name string) error {
	allow := sign == '+'
	if strings.HasPrefix(name, "@") {
		return us.changeCategory(s, sign, name)
	}
	if _, missing := catalog.GapWith(lower(name)); missing && !hasBlanks(name) {
		// The rule grants nothing, but another server may read it from a saved file.
		s.note(sign, lower(name))
		return nil
	}
	main, arg, split := cutLast(name)
	if !allow || !split {
		n, found := us.commands.find(name)
		if !found {
			return errUnknown
		}
		us.setCommand(s, n, allow)
		s.note(sign, us.commands.rows[n].Name)
		return nil
	}
	n, found := us.commands.find(main)
	switch {
	case !found:
		return errUnknown
	case us.commands.isSub(n):
		return errFirstArg
	case arg == "" || hasBlanks(arg):
		return errRule
	case len(us.commands.rows[n].Sub) > 0:
		sub, found := us.commands.find(name)
		if !found {
			return errUnknown
		}
		us.setCommand(s, sub, true)
	default:
		us.warn("Deprecation warning: Allowing a first arg of an otherwise blocked command is a misuse of ACL and " +
			"may get disabled in the future (offender: +" + name + ")")
		s.addFirstArg(n, arg)
	}
	s.note('+', lower(name))
	return nil
}

// cutLast cuts name at its last |.
func cutLast(name string) (before, after string, found bool) {
	i := strings.LastIndexByte(name, '|')
	if i < 0 {
		return name, "", false
	}
	return name[:i], name[i+1:], true
}

// setCommand allows or denies command n with all of its subcommands.
func (us *Users) setCommand(s *selector, n int, allow bool) {
	s.setBit(n, allow)
	delete(s.firstArgs, n)
	for sub := n + 1; sub <= n+us.commands.subs[n]; sub++ {
		s.setBit(sub, allow)
		delete(s.firstArgs, sub)
	}
}

func (us *Users) changeCategory(s *selector, sign byte, name string) error {
	cat := category(name[1:])
	if cat == 0 {
		return errUnknown
	}
	s.note(sign, lower(name))
	for n, row := range us.commands.rows {
		switch {
		case row.Categories&cat == 0:
		case row.HasOptionsAndSubcommands(): // the parent's categories do not apply to its subcommands
			s.setBit(n, sign == '+')
		default:
			us.setCommand(s, n, sign == '+')
		}
	}
	return nil
}

func (s *selector) addFirstArg(n int, arg string) {
	if s.firstArgs == nil {
		s.firstArgs = map[int][]string{}
	}
	arg = lower(arg)
	if !slices.Contains(s.firstArgs[n], arg) {
		s.firstArgs[n] = append(s.firstArgs[n], arg)
	}
}
