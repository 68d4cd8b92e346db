package acl

import (
	"bytes"
	"maps"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/base/glob"
)

// access is what a command does with a key.
type access uint8

const (
	reads access = 1 << iota
	writes
)

// keyPattern is a pattern of keys and what may be done with them.
type keyPattern struct {
	access access
	text   []byte
	head   []byte // the literal prefix if text has the common form "prefix*", else nil
}

func newKeyPattern(a access, text string) keyPattern {
	k := keyPattern{access: a, text: []byte(text)}
	if n := len(text) - 1; n > 0 && text[n] == '*' && !strings.ContainsAny(text[:n], `*?[\`) {
		k.head = k.text[:n]
	}
	return k
}

func (k *keyPattern) matches(key []byte) bool {
	if k.head != nil {
		return bytes.HasPrefix(key, k.head)
	}
	return glob.Match(k.text, key)
}

// selector is a set of permissions. A request is allowed if a single selector of the user permits its command and all
// its keys, channels and databases.
type selector struct {
	allCommands bool // nothing was taken away since +@all
	allKeys     bool
	allChannels bool
	allDBs      bool
	future      bool     // the rules began with +@all, which also covers future commands
	commands    []uint64 // bitmap of allowed commands, numbered as in Commands
	// firstArgs maps the number of an otherwise denied command to the first arguments with which it is allowed.
	firstArgs map[int][]string
	rules     []string // command rules since the last +@all or -@all: "+get", "-@write"
	keys      []keyPattern
	channels  [][]byte
	dbs       []int32 // in ascending order
}

// newSelector allows nothing, except for what is open by default.
func newSelector(commands int, openChannels bool) *selector {
	return &selector{commands: make([]uint64, (commands+63)/64), allChannels: openChannels, allDBs: true}
}

func (s *selector) clone() *selector {
	c := *s
	c.commands = slices.Clone(s.commands)
	c.firstArgs = maps.Clone(s.firstArgs)
	for n, args := range c.firstArgs {
		c.firstArgs[n] = slices.Clone(args)
	}
	c.rules = slices.Clone(s.rules)
	c.keys = slices.Clone(s.keys)
	c.channels = slices.Clone(s.channels)
	c.dbs = slices.Clone(s.dbs)
	return &c
}

// unrestricted reports whether s allows everything.
func (s *selector) unrestricted() bool {
	return s.allCommands && s.allKeys && s.allChannels && s.allDBs
}

// permits reports whether the bit of command n is set.
func (s *selector) permits(n int32) bool { return s.commands[n/64]>>(n%64)&1 != 0 }

// setBit allows or denies command n alone.
func (s *selector) setBit(n int, allow bool) {
	if allow {
		s.commands[n/64] |= 1 << (n % 64)
		return
	}
	s.commands[n/64] &^= 1 << (n % 64)
	s.allCommands = false
}

// setAll allows or denies all commands, including future ones.
func (s *selector) setAll(allow bool) {
	word := uint64(0)
	if allow {
		word = ^word
	}
	for i := range s.commands {
		s.commands[i] = word
	}
	s.allCommands, s.future = allow, allow
	s.firstArgs, s.rules = nil, nil
}

// note records the text of a command rule for display. sign is '+' or '-', and name is in lower case. Earlier rules for
// that name or its subcommands are dropped.
func (s *selector) note(sign byte, name string) {
	s.rules = slices.DeleteFunc(s.rules, func(old string) bool {
		old = old[1:]
		return old == name || strings.HasPrefix(old, name+"|")
	})
	s.rules = append(s.rules, string(sign)+name)
}

// describe returns rules that would recreate s.
func (s *selector) describe() []string {
	rules := s.keyRules()
	if !s.allChannels {
		rules = append(rules, "resetchannels")
	}
	rules = append(rules, s.channelRules()...)
	switch {
	case s.allDBs:
	case len(s.dbs) == 0:
		rules = append(rules, "resetdbs")
	default:
		rules = append(rules, s.databaseRule())
	}
	return append(append(rules, s.firstRule()), s.rules...)
}

// bracketed formats s as one rule in parentheses. It quotes words that end in ")" or contain quotes.
func (s *selector) bracketed() string {
	words := s.describe()
	for i, w := range words {
		if strings.ContainsAny(w, `"'`) || strings.HasSuffix(w, ")") {
			words[i] = `"` + strings.NewReplacer(`"`, `\"`, `\`, `\\`).Replace(w) + `"`
		}
	}
	return "(" + strings.Join(words, " ") + ")"
}

// accessMarks are the prefixes of key pattern rules, indexed by access.
var accessMarks = [...]string{reads: "%R~", writes: "%W~", reads | writes: "~"}

func (s *selector) keyRules() (rules []string) {
	if s.allKeys {
		return []string{"~*"}
	}
	for _, k := range s.keys {
		rules = append(rules, accessMarks[k.access]+string(k.text))
	}
	return rules
}

func (s *selector) channelRules() (rules []string) {
	if s.allChannels {
		return []string{"&*"}
	}
	for _, c := range s.channels {
		rules = append(rules, "&"+string(c))
	}
	return rules
}

func (s *selector) databaseRule() string {
	if s.allDBs {
		return "alldbs"
	}
	if len(s.dbs) == 0 {
		return ""
	}
	b := []byte("db=")
	for i, db := range s.dbs {
		if i > 0 {
			b = append(b, ',')
		}
		b = strconv.AppendInt(b, int64(db), 10)
	}
	return string(b)
}

func (s *selector) commandRules() string {
	return strings.Join(append([]string{s.firstRule()}, s.rules...), " ")
}

// firstRule returns "+@all" or "-@all", the base that the other command rules modify.
func (s *selector) firstRule() string {
	if s.future {
		return "+@all"
	}
	return "-@all"
}

// selectors are those of one user or role. The first one is the root, whose rules are written without parentheses.
type selectors []*selector

func (all selectors) clone() selectors {
	copies := make(selectors, len(all))
	for i, s := range all {
		copies[i] = s.clone()
	}
	return copies
}

// describe returns rules that would recreate all selectors.
func (all selectors) describe() string {
	var rules []string
	for i, s := range all {
		if i == 0 {
			rules = s.describe()
		} else {
			rules = append(rules, s.bracketed())
		}
	}
	return strings.Join(rules, " ")
}

func (all selectors) parts() (parts []Part) {
	for _, s := range all {
		parts = append(parts, Part{
			Commands:  s.commandRules(),
			Keys:      strings.Join(s.keyRules(), " "),
			Channels:  strings.Join(s.channelRules(), " "),
			Databases: s.databaseRule(),
		})
	}
	return parts
}
