package session

import (
	"slices"
	"strings"
)

// A client library reads replies in the shapes of Valkey's modules, or in those of Redis. Frameworks decorate the
// library's name, as in GlidePy(shop), or replace it later, often on just one connection of a pool. The library that
// reads the replies stays the same. So the first name in which we recognize a library counts, and later ones do not.

// The words, in lower case, by which the libraries of each family are recognized.
var (
	valkeyWords = []string{"valkey", "glide"}
	redisWords  = []string{"redis", "jedis", "lettuce"}
)

// searchedBytes is how much of a name is searched for these words. A hostile client may send hundreds of megabytes.
const searchedBytes = 256

// Library is what a client has announced with CLIENT SETINFO.
type Library struct {
	Name, Version string // the most recently announced values
	Recognized    string // the first name that matched a known library, or ""
	// OfValkey is true if the first known word in Recognized is one of valkeyWords. It is false for
	// "redis-py(valkey-store)".
	OfValkey bool
}

// SetName records a name that the client has announced.
func (l *Library) SetName(name string) {
	l.Name = name
	searched := strings.ToLower(name[:min(len(name), searchedBytes)])
	for rest := searched; rest != "" && l.Recognized == ""; rest = rest[1:] {
		comesNext := func(word string) bool { return strings.HasPrefix(rest, word) }
		l.OfValkey = slices.ContainsFunc(valkeyWords, comesNext)
		if l.OfValkey || slices.ContainsFunc(redisWords, comesNext) {
			l.Recognized = name
		}
	}
}
