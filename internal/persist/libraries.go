package persist

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"sigrun/internal/command"
	"sigrun/internal/config"
)

// Libraries are the function libraries that came with the data. They are
// run elsewhere, and kept here so that the next snapshot has them again. Safe for
// concurrent use.
type Libraries struct {
	mu      sync.Mutex
	version atomic.Uint64 // grows with each change
	byName  map[string]library
}

type library struct {
	version uint64 // Libraries.version when the library was added
	code    []byte
}

// KeepLibrary stores a copy of a library's source, in place of one with the same name.
// It returns the copy, which must not be changed.
func (l *Libraries) KeepLibrary(code []byte) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byName == nil {
		l.byName = map[string]library{}
	}
	code = bytes.Clone(code)
	l.byName[libraryName(code)] = library{l.version.Add(1), code}
	return code
}

// DropLibrary forgets the library of that name.
func (l *Libraries) DropLibrary(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.version.Add(1)
	delete(l.byName, name)
}

// FlushLibraries forgets all libraries.
func (l *Libraries) FlushLibraries() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.version.Add(1)
	l.byName = nil
}

// Sources returns the sources, oldest first. They must not be changed.
func (l *Libraries) Sources() (codes [][]byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	oldestFirst := func(a, b library) int { return cmp.Compare(a.version, b.version) }
	for _, o := range slices.SortedFunc(maps.Values(l.byName), oldestFirst) {
		codes = append(codes, o.code)
	}
	return codes
}

// Version returns a number that changes whenever the libraries do.
func (l *Libraries) Version() uint64 { return l.version.Load() }

// libraryName is the name in a library's first line: #!engine name=the-name.
func libraryName(code []byte) string {
	line, _, _ := bytes.Cut(code, []byte("\n"))
	words, _ := config.SplitWords(string(line))
	for _, word := range words {
		if key, name, ok := strings.Cut(word, "="); ok && strings.EqualFold(key, "name") {
			return name
		}
	}
	return ""
}

// replay applies a FUNCTION LOAD, DELETE or FLUSH command from the AOF. For any other command or syntax it returns
// false, and leaves the command to its normal handler.
func (l *Libraries) replay(args [][]byte) bool {
	if len(args) < 2 || !command.Is(args[0], "function") {
		return false
	}
	sub, rest := args[1], args[2:]
	switch {
	case command.Is(sub, "load") && (len(rest) == 1 || len(rest) == 2 && command.Is(rest[0], "replace")):
		l.KeepLibrary(rest[len(rest)-1])
	case command.Is(sub, "delete") && len(rest) == 1:
		l.DropLibrary(string(rest[0]))
	case command.Is(sub, "flush") && (len(rest) == 0 || len(rest) == 1 && isFlushMode(rest[0])):
		l.FlushLibraries()
	default:
		return false
	}
	return true
}

func isFlushMode(word []byte) bool { return command.Is(word, "sync") || command.Is(word, "async") }
