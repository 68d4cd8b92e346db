package command

import (
	"slices"

	"sigrun/internal/base/num"
	"sigrun/internal/storage/keyspace"
)

// A write copies the parts of a large value that it changes, if a snapshot still needs them (keyspace/copies.go). This
// file says how many that can be. A row that says nothing is taken to change all of them: to count too many makes a
// write wait, whereas to count too few can get the server killed.

// PartsFunc returns about how many parts of each key's value a command line may change. The line has the right arity,
// but may be invalid otherwise.
type PartsFunc func(argv [][]byte) int

// partsOf returns the PartsFunc of a row that has none.
func partsOf(s *Spec) PartsFunc {
	edits := func(k KeySpec) bool { return k.Flags&KeyRW != 0 }
	switch {
	case s.Is(NoValues), !slices.ContainsFunc(s.Keys, edits):
		return OnePart // a snapshot takes over a large value that is deleted or replaced
	case s.Any(Fast|ConstantTime) && !hasCount(s.Arguments()):
		return NamedParts
	}
	return AllParts
}

// AllParts is the PartsFunc of a write that may change any number of parts.
func AllParts([][]byte) int { return keyspace.AllParts }

// OnePart is the PartsFunc of a write that works in one place, such as the end of a list. It may add or drop any number
// of nodes there, because a snapshot takes over a dropped node without a copy.
func OnePart([][]byte) int { return 1 }

// NamedParts is the PartsFunc of a write that has an argument for each element that it changes.
func NamedParts(argv [][]byte) int { return max(len(argv)-2, 1) }

// CountedParts is the PartsFunc of a write that changes one element, or as many as its count says. The count follows
// the word COUNT, or is the last argument.
func CountedParts(argv [][]byte) int {
	most := int64(1)
	for i := 2; i < len(argv); i++ {
		if i == len(argv)-1 || Is(argv[i-1], "count") {
			count, _ := num.ParseInt(argv[i])
			most = max(most, count)
		}
	}
	return int(min(most, keyspace.AllParts))
}
