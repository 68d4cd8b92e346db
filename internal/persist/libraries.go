package persist

import (
	"bytes"
	"slices"
	"strings"
	"sync"

	"sigrun/internal/config"
)

// Libraries are the function libraries that came with the data. They are
// run elsewhere, and kept here so that the next snapshot has them again. Safe for
// concurrent use.
type Libraries struct {
	mu      sync.Mutex
	version uint64    // grows with each change
	list    []library // in the order in which they came
}

type library struct {
	name string
	code []byte
}

// KeepLibrary takes over a library; one of the same name makes room.
func (l *Libraries) KeepLibrary(code []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.version++
	name := libraryName(code)
	l.list = append(slices.DeleteFunc(l.list, func(o library) bool { return o.name == name }), library{name, bytes.Clone(code)})
}

// DropLibrary forgets the library of that name.
func (l *Libraries) DropLibrary(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.version++
	l.list = slices.DeleteFunc(l.list, func(o library) bool { return o.name == name })
}

// FlushLibraries forgets all libraries.
func (l *Libraries) FlushLibraries() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.version++
	l.list = nil
}

// all returns the sources, which must not be changed.
func (l *Libraries) all() (codes [][]byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, o := range l.list {
		codes = append(codes, o.code)
	}
	return codes
}

// Libraries returns the sources of all function libraries, which must not be
// changed, and a number that changes with them.
func (l *Libraries) Libraries() (codes [][]byte, version uint64) {
	l.mu.Lock()
	version = l.version
	l.mu.Unlock()
	return l.all(), version
}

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

// replay does what a command of an append-only file does to libraries, and
// reports whether it is such a command.
func (l *Libraries) replay(args [][]byte) bool {
	if len(args) < 2 || !strings.EqualFold(string(args[0]), "FUNCTION") {
		return false
	}
	last := args[len(args)-1]
	switch strings.ToUpper(string(args[1])) {
	case "LOAD":
		l.KeepLibrary(last)
	case "DELETE":
		l.DropLibrary(string(last))
	case "FLUSH":
		l.FlushLibraries()
	default:
		return false
	}
	return true
}
