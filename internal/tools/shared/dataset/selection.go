package dataset

import (
	"fmt"
	"slices"

	"sigrun/internal/base/glob"
	"sigrun/internal/net/client"
)

// Selection says which keys of a source count, and where they belong on the target. The zero value selects all keys,
// each in a database of the same number.
type Selection struct {
	// OneDB selects only the database SourceDB, whose keys belong in TargetDB.
	OneDB              bool
	SourceDB, TargetDB int
	// Match has glob patterns. A key has to match one, unless there are none.
	Match []string
	// Exclude has glob patterns for keys that stay as they are on both sides. Unlike the keys that OneDB and Match
	// leave out, they belong to no other application.
	Exclude []string
}

// IsAll reports whether s stands for whole servers, even if it excludes some keys.
func (s Selection) IsAll() bool { return !s.OneDB && len(s.Match) == 0 }

// Equal reports whether two selections have the same databases and patterns.
func (s Selection) Equal(other Selection) bool {
	return s.OneDB == other.OneDB && s.SourceDB == other.SourceDB && s.TargetDB == other.TargetDB &&
		slices.Equal(s.Match, other.Match) && slices.Equal(s.Exclude, other.Exclude)
}

// HasDB reports whether a database of the source may have selected keys.
func (s Selection) HasDB(db int) bool { return !s.OneDB || db == s.SourceDB }

// Has reports whether a key of the source is selected.
func (s Selection) Has(db int, key string) bool { return s.HasDB(db) && s.matches(key) }

func (s Selection) matches(key string) bool {
	matchesKey := func(pattern string) bool { return glob.Match([]byte(pattern), []byte(key)) }
	isWanted := len(s.Match) == 0 || slices.ContainsFunc(s.Match, matchesKey)
	return isWanted && !slices.ContainsFunc(s.Exclude, matchesKey)
}

// TargetOf returns the target's database for a selected database of the source.
func (s Selection) TargetOf(db int) int {
	if s.OneDB {
		return s.TargetDB
	}
	return db
}

// Reversed returns the selection of the same keys with the target as the source.
func (s Selection) Reversed() Selection {
	s.SourceDB, s.TargetDB = s.TargetDB, s.SourceDB
	return s
}

// MaxKeys returns the number of keys in the selected databases, by the INFO of a source.
func (s Selection) MaxKeys(info client.Info) int64 {
	if s.OneDB {
		return info.Databases()[s.SourceDB]
	}
	return info.Keys()
}

// String returns a phrase that follows "keys", such as "in all databases".
func (s Selection) String() string {
	text := "in all databases"
	if s.OneDB {
		text = fmt.Sprintf("in database %d", s.SourceDB)
	}
	if len(s.Match) > 0 {
		text += fmt.Sprintf(" that match %q", s.Match)
	}
	if len(s.Exclude) > 0 {
		text += fmt.Sprintf(", except %q", s.Exclude)
	}
	return text
}
