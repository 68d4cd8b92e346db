package command

import (
	"errors"

	"sigrun/internal/base/num"
)

// KeyPos is where a key is among the arguments and what the command does to it.
type KeyPos struct {
	Index int
	Flags KeyFlag
}

// KeysFunc finds keys that no KeySpec can describe. It appends to dst.
type KeysFunc func(argv [][]byte, dst []KeyPos) ([]KeyPos, error)

// Errors of key extraction.
var (
	ErrNoKeys      = errors.New("the command has no keys")
	ErrInvalidKeys = errors.New("cannot find the keys in these arguments")
)

// simpleKeys describes key positions by first, last and step, as COMMAND INFO does. This fast path is enough for most
// commands.
type simpleKeys struct {
	first, last, step int // last counts from the end if negative
	exact             bool
}

// simpleOf returns the positions of the keys that specs describe, if they form one range. The source and the
// destination of a command such as RENAME or BITOP have a spec each, but are adjacent.
func simpleOf(specs []KeySpec) simpleKeys {
	all := simpleKeys{exact: true}
	for i := range specs {
		next := specs[i].simple()
		switch {
		case !next.exact:
			return simpleKeys{}
		case i == 0:
			all = next
		case all.continuesWith(next):
			all.last = next.last
		default:
			return simpleKeys{}
		}
	}
	return all
}

// simple returns the positions of k's keys, which are exact only if they are a plain range.
func (k *KeySpec) simple() simpleKeys {
	isPlainRange := k.Search == SearchIndex && k.Find == FindRange && k.Limit <= 1
	if !isPlainRange || k.Flags&(KeyIncomplete|KeyNotKey) != 0 {
		return simpleKeys{}
	}
	last := k.Last
	if last >= 0 {
		last += k.Pos
	}
	return simpleKeys{first: k.Pos, last: last, step: max(k.Step, 1), exact: true}
}

// continuesWith reports whether the keys of k and of next are consecutive arguments.
func (k simpleKeys) continuesWith(next simpleKeys) bool {
	return k.step == 1 && next.step == 1 && k.last > 0 && next.first == k.last+1
}

// Simple returns the key positions for a call with argc arguments: first to last inclusive, in increments of step.
// first is 0 if there are no keys. If ok is false, the positions do not follow from argc alone, and the caller must use
// AppendKeys. The keys may belong to several key specs, with different flags.
func (s *Spec) Simple(argc int) (first, last, step int, ok bool) {
	k := &s.simple
	last = k.last
	if last < 0 {
		last += argc
	}
	return k.first, last, k.step, k.exact
}

// AppendKeys appends the positions of the keys in argv to dst. The caller must have checked the arity. The error is
// ErrNoKeys or ErrInvalidKeys.
func (s *Spec) AppendKeys(argv [][]byte, dst []KeyPos) ([]KeyPos, error) {
	if s.GetKeys != nil {
		return s.GetKeys(argv, dst)
	}
	if len(s.Keys) == 0 {
		return dst, ErrNoKeys
	}
	var err error
	for i := range s.Keys {
		k := &s.Keys[i]
		if k.Flags&KeyNotKey != 0 {
			continue
		}
		if dst, err = k.appendTo(argv, dst); err != nil {
			return dst, err
		}
	}
	return dst, nil
}

// appendTo appends the keys that k describes.
func (k *KeySpec) appendTo(argv [][]byte, dst []KeyPos) ([]KeyPos, error) {
	begin, ok := k.begin(argv)
	if !ok {
		return dst, nil // an optional keyword is missing
	}
	first, last, step := begin, 0, max(k.Step, 1)
	switch k.Find {
	case FindRange:
		switch {
		case k.Last >= 0:
			last = begin + k.Last
		case k.Limit <= 1:
			last = len(argv) + k.Last
		default:
			last = begin + (len(argv)-begin)/k.Limit + k.Last
		}
	case FindKeyNum:
		at := begin + k.NumIdx
		if at >= len(argv) {
			return dst, ErrInvalidKeys
		}
		n, ok := num.ParseInt(argv[at])
		if !ok || n < 0 || n > int64(len(argv)) {
			return dst, ErrInvalidKeys
		}
		first = begin + k.FirstKey
		last = first + (int(n)-1)*step
	default:
		return dst, nil
	}
	for i := first; i <= last; i += step {
		if i >= len(argv) {
			return dst, ErrInvalidKeys
		}
		dst = append(dst, KeyPos{i, k.Flags})
	}
	return dst, nil
}

// begin returns the index in argv at which the key spec starts, or false if argv has no such argument.
func (k *KeySpec) begin(argv [][]byte) (int, bool) {
	switch k.Search {
	case SearchIndex:
		return k.Pos, k.Pos < len(argv)
	case SearchKeyword:
		if k.From < 0 {
			for i := len(argv) + k.From; i > 0; i-- {
				if equalFold(argv[i], k.Keyword) {
					return i + 1, i+1 < len(argv)
				}
			}
			return 0, false
		}
		for i := k.From; i < len(argv); i++ {
			if equalFold(argv[i], k.Keyword) {
				return i + 1, i+1 < len(argv)
			}
		}
	}
	return 0, false
}

// equalFold reports whether b equals keyword, ignoring case. keyword must be in upper case.
func equalFold(b []byte, keyword string) bool {
	if len(b) != len(keyword) {
		return false
	}
	for i, c := range b {
		if c >= 'a' && c <= 'z' {
			c -= 'a' - 'A'
		}
		if c != keyword[i] {
			return false
		}
	}
	return true
}
