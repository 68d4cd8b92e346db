package script

import (
	"maps"
	"strings"

	"sigrun/internal/command"
)

// registry is the functions that can be called, as of a version of the libraries.
type registry struct {
	version   uint64
	libraries map[string]*library
	functions map[string]*function // by name, in lower case
	bytes     int64                // of all libraries
}

func newRegistry(version uint64) registry {
	return registry{version: version, libraries: map[string]*library{}, functions: map[string]*function{}}
}

// fits reports which function of l another library has already.
func (r *registry) fits(l *library) error {
	for _, f := range l.functions {
		if o := r.functions[strings.ToLower(f.name)]; o != nil && o.library.name != l.name {
			return command.ReplyError("ERR Function " + f.name + " already exists")
		}
	}
	return nil
}

// find finds a function by its name, in any case; to Valkey a zero byte ends the name.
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

// join adds libraries, in place of those of the same names if replace is set. r is of no use
// after an error.
func (r *registry) join(list []*library, replace bool) error {
	for _, l := range list {
		if r.libraries[l.name] != nil && !replace {
			return command.ReplyError("ERR Library " + l.name + " already exists")
		}
		r.remove(l.name)
	}
	for _, l := range list {
		if err := r.fits(l); err != nil {
			return err
		}
		r.add(l)
	}
	return nil
}
