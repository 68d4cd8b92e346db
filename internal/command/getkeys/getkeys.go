// Package getkeys finds the keys that a command.KeySpec cannot describe: keys that follow an option without a fixed
// position, and keys whose flags depend on the options.
//
// Each function is a command.KeysFunc unless it says otherwise. The caller has checked the arity.
package getkeys

import (
	"bytes"

	"sigrun/internal/command"
)

// What a command does with a key.
const (
	read      = command.KeyRO | command.KeyAccess
	readWrite = command.KeyRW | command.KeyAccess | command.KeyUpdate
	overwrite = command.KeyOW | command.KeyUpdate
	update    = command.KeyRW | command.KeyUpdate
	takeAway  = command.KeyRW | command.KeyAccess | command.KeyDelete
)

// Set finds the key of SET. With the option GET, the command also reads it.
func Set(argv [][]byte, dst []command.KeyPos) ([]command.KeyPos, error) {
	flags := overwrite
	for _, a := range argv[3:] {
		switch {
		case command.Is(a, "get"):
			return append(dst, command.KeyPos{Index: 1, Flags: readWrite}), nil
		case argumentsOf(newerComparisons, a) > 0:
			flags = update
		}
	}
	return append(dst, command.KeyPos{Index: 1, Flags: flags}), nil
}

// newerComparisons are the conditions of SET and DELEX that read the value. IFEQ is left out, because Valkey still
// reports SET IFEQ as a plain overwrite.
var newerComparisons = []option{{"ifne", 1}, {"ifdeq", 1}, {"ifdne", 1}}

// DelEx finds the key of DELEX. With a condition, the command looks at the value too.
func DelEx(argv [][]byte, dst []command.KeyPos) ([]command.KeyPos, error) {
	flags := command.KeyRM | command.KeyDelete
	if len(argv) > 2 && (command.Is(argv[2], "ifeq") || argumentsOf(newerComparisons, argv[2]) > 0) {
		flags = command.KeyRW | command.KeyDelete
	}
	return append(dst, command.KeyPos{Index: 1, Flags: flags}), nil
}

// execConditions are the conditions of EXEC. The first argument of each is a key.
var execConditions = []option{{"ifeq", 2}, {"ifne", 2}, {"nx", 1}, {"xx", 1}}

// Exec finds the keys in the conditions of EXEC. It returns command.ErrNoKeys if there is no condition, and
// command.ErrInvalidKeys if one is malformed.
func Exec(argv [][]byte, dst []command.KeyPos) ([]command.KeyPos, error) {
	if len(argv) == 1 {
		return dst, command.ErrNoKeys
	}
	for i := 1; i < len(argv); i++ {
		n := argumentsOf(execConditions, argv[i])
		if n == 0 || i+n >= len(argv) {
			return dst, command.ErrInvalidKeys
		}
		dst = append(dst, command.KeyPos{Index: i + 1, Flags: read})
		i += n
	}
	return dst, nil
}

// bitfieldReads are the operations of BITFIELD that write nothing.
var bitfieldReads = []option{{"get", 2}, {"overflow", 1}}

// Bitfield finds the key of BITFIELD. It counts as written unless every operation is a complete read.
func Bitfield(argv [][]byte, dst []command.KeyPos) ([]command.KeyPos, error) {
	flags := read
	for i := 2; i < len(argv); i++ {
		n := argumentsOf(bitfieldReads, argv[i])
		if n == 0 || i+n >= len(argv) {
			flags = readWrite
			break
		}
		i += n
	}
	return append(dst, command.KeyPos{Index: 1, Flags: flags}), nil
}

// sortOptions are the options of SORT with arguments, except STORE.
var sortOptions = []option{{"limit", 2}, {"get", 1}, {"by", 1}}

// Sort finds the source of SORT, and the destination of its last STORE. The keys that BY and GET read depend on
// the data, so they are left out.
func Sort(argv [][]byte, dst []command.KeyPos) ([]command.KeyPos, error) {
	dst = append(dst, command.KeyPos{Index: 1, Flags: read})
	store := 0
	for i := 2; i < len(argv); i++ {
		if i+1 < len(argv) && command.Is(argv[i], "store") {
			i++
			store = i
			continue
		}
		i += argumentsOf(sortOptions, argv[i])
	}
	return appendStore(dst, store), nil
}

// SortReadsByPattern reports whether SORT or SORT_RO has a pattern after BY or GET, and so may read any key. It
// implements command.Spec.ReadsUndeclaredKeys.
func SortReadsByPattern(argv [][]byte) bool {
	for i := 2; i+1 < len(argv); i++ {
		takesPattern := command.Is(argv[i], "by") || command.Is(argv[i], "get")
		if takesPattern && bytes.IndexByte(argv[i+1], '*') >= 0 {
			return true
		}
	}
	return false
}

// GeoRadius finds the source of GEORADIUS or GEORADIUSBYMEMBER, and the destination of its last STORE or STOREDIST.
func GeoRadius(argv [][]byte, dst []command.KeyPos) ([]command.KeyPos, error) {
	dst = append(dst, command.KeyPos{Index: 1, Flags: read})
	store := 0
	for i := 5; i+1 < len(argv); i++ {
		if command.Is(argv[i], "store") || command.Is(argv[i], "storedist") {
			i++
			store = i
		}
	}
	return appendStore(dst, store), nil
}

// appendStore appends argument i as a destination, unless i is 0.
func appendStore(dst []command.KeyPos, i int) []command.KeyPos {
	if i == 0 {
		return dst
	}
	return append(dst, command.KeyPos{Index: i, Flags: overwrite})
}

// migrateOptions are the options of MIGRATE with arguments, except KEYS.
var migrateOptions = []option{{"auth", 1}, {"auth2", 2}}

// Migrate finds the keys of MIGRATE: its third argument, or all arguments after KEYS. It returns
// command.ErrInvalidKeys if the command has both.
func Migrate(argv [][]byte, dst []command.KeyPos) ([]command.KeyPos, error) {
	first, last := 3, 3
	for i := 6; i+1 < len(argv); i++ {
		if command.Is(argv[i], "keys") {
			if len(argv[3]) > 0 {
				return dst, command.ErrInvalidKeys
			}
			first, last = i+1, len(argv)-1
			break
		}
		i += argumentsOf(migrateOptions, argv[i])
	}
	for i := first; i <= last; i++ {
		dst = append(dst, command.KeyPos{Index: i, Flags: takeAway})
	}
	return dst, nil
}

// readGroupOptions are the options of XREADGROUP with arguments, except STREAMS.
var readGroupOptions = []option{{"group", 2}, {"count", 1}, {"block", 1}}

// ReadGroup finds the keys of XREADGROUP, which are the first half of the arguments after STREAMS. It skips the other
// options, because a group or a consumer may be named "streams".
func ReadGroup(argv [][]byte, dst []command.KeyPos) ([]command.KeyPos, error) {
	for i := 1; i < len(argv); i++ {
		if command.Is(argv[i], "streams") {
			for n := (len(argv) - i - 1) / 2; n > 0; n-- {
				i++
				dst = append(dst, command.KeyPos{Index: i, Flags: read})
			}
			break
		}
		i += argumentsOf(readGroupOptions, argv[i])
	}
	return dst, nil
}

// option is a keyword and the number of arguments that follow it.
type option struct {
	word string
	args int
}

// argumentsOf returns how many arguments belong to word, or 0 if it is not an option.
func argumentsOf(options []option, word []byte) int {
	for _, o := range options {
		if command.Is(word, o.word) {
			return o.args
		}
	}
	return 0
}
