package schema

import (
	"slices"

	"sigrun/internal/ds/vec"
)

// In RDB files, a definition has the layout that Redis Search gives it, so that each server loads the other's files:
//
//	name | flags | fields | rule | [stop words] | [synonyms] | idle time | aliases
//	field: name | [path] | type | options | sortable column | what depends on the type
//	rule:  key type | prefixes | [filter] | [language field] | [score field] | [payload field] | score | language
//
// A list begins with its length. The flags say whether there are stop words and synonyms, and any other optional part
// begins with 0 or 1. Some numbers describe structures that only Redis Search has. Write makes up values that it
// accepts, and Read skips them.

// Versions of the encoding of definitions in RDB files, by what they added.
const (
	versionVectorSize = 20
	versionMulti      = 21
	versionShapes     = 23 // Redis Stack 7.2 and 7.4
	versionIndexAll   = 24
	versionVamana     = 25
	versionRerank     = 27

	// CompleteVersion is the first in which Write leaves out no option.
	CompleteVersion = versionVamana
	// LatestVersion is the last one that Read knows.
	LatestVersion = versionRerank
)

// ownFlags are the RDB flag bits that are kept in Schema.Flags.
const ownFlags = Offsets | FieldMasks | Freqs | Highlights | Wide | Temporary | SkipScan

// Flags that only files have. They repeat what the rest of the definition says.
const (
	hasStopWords Flag = 0x08
	hasSynonyms  Flag = 0x100
	hasPhonetics Flag = 0x400
	hasAliases   Flag = 0x4000
	hasVectors   Flag = 0x8000
	hasSuffixes  Flag = 0x10000
	hasShapes    Flag = 0x40000
	hasNonEmpty  Flag = 0x80000
)

// The flags of a tag field in files.
const (
	tagCaseSensitive = 1 << iota
	tagTrimSpace
	tagRemoveAccents
)

// The algorithms of vector fields in files. A tiered index is a graph behind a flat buffer, and names the graph's
// algorithm next.
const (
	algorithmFlat = iota
	algorithmHNSW
	algorithmTiered
	algorithmVamana
)

// The coordinate systems of shape fields in files.
const (
	coordsFlat = iota
	coordsSpherical
)

// Version is the oldest version of the encoding whose readers can build the index.
func (s *Schema) Version() int {
	hasIntegerVectors := func(f *Field) bool { return f.Vector.Type >= vec.Int8 }
	if slices.ContainsFunc(s.Fields, hasIntegerVectors) {
		return versionVamana
	}
	return versionShapes
}
