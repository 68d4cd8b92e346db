// Package pathhashcmd implements the path hash commands of Valkey 9.2.
//
// Package pathhash stores the paths and their fields; this package produces the replies and events. All arguments are
// checked before the key is looked up. Every write is its own effect.
package pathhashcmd

import (
	"math"

	"sigrun/internal/command"
	"sigrun/internal/datatype/hash"
	"sigrun/internal/datatype/pathhash"
)

// Handlers returns the handlers of this package by the names of their rows.
func Handlers() map[string]command.Handler {
	return map[string]command.Handler{
		"phdel":        runPHDel,
		"phget":        runPHGet,
		"phgetall":     runPHGetAll,
		"phmget":       runPHMGet,
		"phmset":       runPHMSet,
		"phpathcount":  runPHPathCount,
		"phpathdel":    runPHPathDel,
		"phpathexists": runPHPathExists,
		"phpathscan":   runPHPathScan,
		"phprefixes":   runPHPrefixes,
		"phscan":       runPHScan,
		"phset":        runPHSet,
	}
}

// reader reads the path hash of a command's key. A missing key has no paths.
type reader struct {
	paths  pathhash.PathHash
	exists bool
}

// read looks up the key, unless args has an error. args may be nil.
func read(c *command.Ctx, args *command.Args) (reader, error) {
	if args != nil && args.Err() != nil {
		return reader{}, args.Err()
	}
	o, ok, err := c.Read(c.Keys[0], pathhash.Is)
	if !ok {
		return reader{}, err
	}
	return reader{pathhash.Of(o), true}, nil
}

func (r reader) fields(path []byte) (h hash.Hash, ok bool) {
	if !r.exists {
		return h, false
	}
	return r.paths.Fields(path)
}

// nextAtLeast takes an integer that is at least low.
func nextAtLeast(args *command.Args, low int64) int {
	n := args.Int()
	if n < low {
		args.Failf("ERR value is out of range, value must between %d and %d", low, int64(math.MaxInt64))
	}
	return int(min(n, math.MaxInt))
}

// How many arguments belong to each field after FIELDS.
const (
	fieldOnly     = 1
	fieldAndValue = 2
)

// nextFields takes the count after FIELDS, and width arguments for each field.
func nextFields(args *command.Args, width int) [][]byte {
	n := nextAtLeast(args, 1)
	return args.Take(min(n, args.Left()+1) * width)
}

// nextFieldsBlock consumes "FIELDS n" and width arguments for each of the n fields.
func nextFieldsBlock(args *command.Args, width int) [][]byte {
	if !args.Flag("fields") {
		args.Fail(command.ErrSyntax)
	}
	return nextFields(args, width)
}

// group is a path with the arguments after its FIELDS.
type group struct {
	path  []byte
	words [][]byte
}

// appendGroups takes all remaining arguments as "path FIELDS n …".
func appendGroups(dst []group, args *command.Args, width int) []group {
	for args.More() {
		dst = append(dst, group{args.Next(), nextFieldsBlock(args, width)})
	}
	return dst
}

// expectEnd fails if an argument is left.
func expectEnd(args *command.Args) {
	if args.More() {
		args.Fail(command.ErrSyntax)
	}
}
