package rdb

import "encoding/binary"

// moduleVersions holds the latest version that the program reads, by ModuleID.Type.
type moduleVersions map[ModuleID]int

var moduleValues, moduleRecords = moduleVersions{}, moduleVersions{}

func (m moduleVersions) knows(id ModuleID) bool {
	latest, ok := m[id.Type()]
	return ok && id.Version() <= latest
}

// RegisterModule makes Load deliver the keys of a module type, up to a version of its
// encoding. It is for init functions.
func RegisterModule(name string, latest int) { moduleValues[NewModuleID(name, 0)] = latest }

// RegisterModuleAux makes Load deliver a module's auxiliary records, up to a version of their encoding. It is for init
// functions.
func RegisterModuleAux(name string, latest int) { moduleRecords[NewModuleID(name, 0)] = latest }

// ModuleAuxSink is a Sink that also receives the auxiliary records of registered modules. With any other Sink, a file
// is refused unless these records hold only zeros and empty strings.
type ModuleAuxSink interface {
	Sink
	// ModuleAux must read r to its end.
	ModuleAux(r *ModuleReader, when ModuleWhen) error
}

// AtKnownModule reports whether the value of TypeModule2 that comes next has a registered
// type and version. It consumes nothing.
func AtKnownModule(r *Reader) bool {
	id, ok := r.peekModule()
	return ok && moduleValues.knows(id)
}

// AtModule reports whether the value of the type typ that comes next has the module type of that name. It consumes
// nothing.
func AtModule(r *Reader, typ byte, name string) bool {
	if typ != TypeModule2 {
		return false
	}
	id, ok := r.peekModule()
	return ok && ModuleTypeName(uint64(id)) == name
}

func (r *Reader) peekModule() (id ModuleID, ok bool) {
	if r.fill(1) != nil || r.buf[r.pos] != len64 || r.fill(9) != nil {
		return 0, false
	}
	return ModuleID(binary.BigEndian.Uint64(r.buf[r.pos+1:])), true
}

// unknownModule refuses a value of a module that is not built in, or skips it if SkipModules is set.
func (l *loader) unknownModule() error {
	m := ReadModule(l.r)
	name := ModuleTypeName(uint64(m.ID))
	switch {
	case m.err != nil:
		return m.err
	case l.o.SkipModules:
		l.stats.ModuleKeys++
		return m.Skip()
	case moduleValues.knows(m.ID.Type()):
		return l.r.Refusef("The RDB file contains module data I can't load: version %d of the type '%s' is too new",
			m.ID.Version(), name)
	}
	return l.r.Refusef("The RDB file contains module data I can't load: no matching module type '%s'", name)
}
