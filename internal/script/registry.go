package script

import (
	"maps"
	"strings"

	"sigrun/internal/command"
)

// registry indexes the loaded libraries and their functions. It reflects one Libraries.Version of the sources.
type registry struct {
	version   uint64
	libraries map[string]*library
	functions map[string]*function // keyed by lower-case function name
	bytes     int64                // approximate total size of the libraries
}

func newRegistry(version uint64) registry {
	return registry{version: version, libraries: map[string]*library{}, functions: map[string]*function{}}
}

// checkConflicts returns an error if a function of l has the same name as a function of another library.
func (r *registry) checkConflicts(l *library) error {
	for _, f := range l.functions {
		if o := r.functions[strings.ToLower(f.name)]; o != nil && o.library.name != l.name {
			return command.ReplyError("ERR Function " + f.name + " already exists")
		}
	}
	return nil
}

// find returns the function with the given name, ignoring case, or nil. As in Valkey, a NUL byte ends the name.
func (r *registry) find(name []byte) *function {
	if f := r.functions[string(name)]; f != nil {
		return f
	}
	text, _, _ := strings.Cut(string(name), "\x00")
	return r.functions[strings.ToLower(text)]
}

func (r *registry) add(l *library) {
	r.remove(l.name)
	r.libraries[l.name] = l
	r.bytes += l.size()
	for _, f := range l.functions {
		r.functions[strings.ToLower(f.name)] = f
	}
}

func (r *registry) remove(name string) {
	if l := r.libraries[name]; l != nil {
		delete(r.libraries, name)
		r.bytes -= l.size()
		for _, f := range l.functions {
			delete(r.functions, strings.ToLower(f.name))
		}
	}
}

// clone copies the registry, for changes that may fail.
func (r *registry) clone() registry {
	return registry{r.version, maps.Clone(r.libraries), maps.Clone(r.functions), r.bytes}
}

// join adds the libraries in list. If replace is set, they may replace libraries with the same names. After an error, r
// is partly changed and must be discarded.
func (r *registry) join(list []*library, replace bool) error {
	for _, l := range list {
		if r.libraries[l.name] != nil && !replace {
			return command.ReplyError("ERR Library " + l.name + " already exists")
		}
		r.remove(l.name)
	}
	for _, l := range list {
		if err := r.checkConflicts(l); err != nil {
			return err
		}
		r.add(l)
	}
	return nil
}
