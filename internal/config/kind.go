package config

import (
	"slices"
	"strings"
)

// stored is the value of a setting. It is never changed once it is in a
// Store.
type stored struct {
	num  int64  // a number, a bool as 0 or 1, an enum's number, a set of flags
	str  string // a string, or the CONFIG GET text of a setting made of several parts
	list any    // a multi-part value, in the type that its accessor returns
}

// same reports whether two values of one setting mean the same.
func (v stored) same(w stored) bool { return v.num == w.num && v.str == w.str }

// input is what a kind parses a value from.
type input struct {
	words []string
	old   stored
	// more means that an earlier line set this setting, so a multi-line list (save) is appended to.
	more   bool
	whole  bool         // see Caller.Group
	fs     FS           // nil if there is none
	curDir string       // what a relative directory is relative to
	memory func() int64 // the process's memory limit in bytes; nil if unknown
}

// A kind parses and formats one type of setting value.
type kind interface {
	// parse turns words into a value. The error's text is the reason that a
	// client is given.
	parse(in input) (stored, error)
	// text is what CONFIG GET answers.
	text(v stored) string
	// lines returns the lines that CONFIG REWRITE writes for v, given the default def. With no lines, the setting is
	// removed from the file.
	lines(v, def stored) []fileLine
}

// fileLine is the part of a config file's line that follows the name.
type fileLine struct {
	text  string
	force bool // append the line even if the file does not mention the setting
}

// reason is why a value is refused, as the client's error reply says it.
type reason string

func (r reason) Error() string { return string(r) }

// errWordCount is the answer to too many or too few words.
const errWordCount = reason("wrong number of arguments")

// boolKind is yes or no.
type boolKind struct{}

const errNotBool = reason("argument must be 'yes' or 'no'")

func (boolKind) parse(in input) (stored, error) {
	switch {
	case strings.EqualFold(in.words[0], "yes"):
		return stored{num: 1}, nil
	case strings.EqualFold(in.words[0], "no"):
		return stored{}, nil
	}
	return stored{}, errNotBool
}

func (boolKind) text(v stored) string {
	if v.num != 0 {
		return "yes"
	}
	return "no"
}

func (k boolKind) lines(v, def stored) []fileLine {
	return []fileLine{{k.text(v), v.num != def.num}}
}

// boolOrKind is yes, no, or one more word, which is stored as 2. To clients it looks like the switch that the setting
// is in Valkey 9.1.
type boolOrKind struct{ word string }

func (k boolOrKind) parse(in input) (stored, error) {
	if strings.EqualFold(in.words[0], k.word) {
		return stored{num: 2}, nil
	}
	return boolKind{}.parse(in)
}

func (k boolOrKind) text(v stored) string { return []string{"no", "yes", k.word}[v.num] }

func (k boolOrKind) lines(v, def stored) []fileLine { return []fileLine{{k.text(v), v.num != def.num}} }

// stringKind is a string that check, if there is one, accepts. An optional one
// is unset when it is empty: then a rewritten file does not mention it.
type stringKind struct {
	optional bool
	check    func(s string) error
}

// String kinds without validation.
var (
	text     = stringKind{}
	optional = stringKind{optional: true}
)

func checked(check func(string) error) stringKind { return stringKind{check: check} }

// optionalChecked is a string that passes check or is empty.
func optionalChecked(check func(string) error) stringKind {
	return stringKind{optional: true, check: check}
}

func (k stringKind) parse(in input) (stored, error) {
	s := in.words[0]
	if k.check != nil && (s != "" || !k.optional) {
		if err := k.check(s); err != nil {
			return stored{}, err
		}
	}
	return stored{str: s}, nil
}

func (stringKind) text(v stored) string { return v.str }

func (k stringKind) lines(v, def stored) []fileLine {
	if k.optional && v.str == "" {
		return nil
	}
	return []fileLine{{quote(v.str), v.str != def.str}}
}

// enumKind is one of some names, or with flags set any number of them or'ed.
type enumKind struct {
	names    []string
	numbers  []int64 // the value of each name
	flags    bool
	conflict func(num int64) error // refuses a combination of flags; may be nil
}

// enum is a choice of names, numbered from 0.
func enum(names ...string) enumKind {
	k := enumKind{names: names, numbers: make([]int64, len(names))}
	for i := range names {
		k.numbers[i] = int64(i)
	}
	return k
}

// flagEnum returns the kind of a set of flags. none is the name for 0, and names[i] is bit i.
func flagEnum(conflict func(int64) error, none string, names ...string) enumKind {
	k := enumKind{names: []string{none}, numbers: []int64{0}, flags: true, conflict: conflict}
	for i, name := range names {
		k.names = append(k.names, name)
		k.numbers = append(k.numbers, 1<<i)
	}
	return k
}

func (k enumKind) parse(in input) (stored, error) {
	if len(in.words) == 0 {
		return stored{}, k.errUnknown()
	}
	var num int64
	for _, word := range in.words {
		i := k.find(word)
		if i < 0 {
			return stored{}, k.errUnknown()
		}
		num |= k.numbers[i]
	}
	if k.conflict != nil {
		if err := k.conflict(num); err != nil {
			return stored{}, err
		}
	}
	return stored{num: num}, nil
}

// find is the index of name in any case, or -1.
func (k enumKind) find(name string) int {
	for i, n := range k.names {
		if strings.EqualFold(n, name) {
			return i
		}
	}
	return -1
}

func (k enumKind) errUnknown() error {
	return reason("argument(s) must be one of the following: " + strings.Join(k.names, ", "))
}

func (k enumKind) text(v stored) string {
	if !k.flags || v.num == 0 {
		for i, n := range k.numbers {
			if n == v.num {
				return k.names[i]
			}
		}
		panic("BUG: a setting has a number without a name")
	}
	var names []string
	for i, n := range k.numbers {
		if v.num&n != 0 {
			names = append(names, k.names[i])
		}
	}
	return strings.Join(names, " ")
}

func (k enumKind) lines(v, def stored) []fileLine {
	return []fileLine{{k.text(v), v.num != def.num}}
}

// withSynonyms is a kind that also takes the words which newer servers have for its values. CONFIG GET and a rewritten
// file show the kind's own word.
type withSynonyms struct {
	kind
	synonyms map[string]string // lower-case synonym → canonical word
}

func (k withSynonyms) parse(in input) (stored, error) {
	words := slices.Clone(in.words)
	for i, word := range words {
		if own, found := k.synonyms[strings.ToLower(word)]; found {
			words[i] = own
		}
	}
	in.words = slices.Compact(words)
	if len(in.words) != 1 { // let the wrapped kind reject a list with its own error
		in.words = []string{strings.Join(in.words, " ")}
	}
	return k.kind.parse(in)
}

// withoutSynonyms returns the kind that decides how values of k are stored.
func withoutSynonyms(k kind) kind {
	if wrapped, ok := k.(withSynonyms); ok {
		return wrapped.kind
	}
	return k
}
