package value

import (
	"math"

	"sigrun/internal/ds/dict"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/rdb"
)

// Module types are those that other servers get from modules, such as JSON. They are built
// in here, but keep their names and their encodings in RDB files.

// RegisterModule registers c as the class of a module type. It fills in Encoding and RDBType, and AppendCommands if
// that is nil.
func RegisterModule(c *Class, kind dict.Kind) {
	c.module = true
	c.Encoding = func(Object) string { return "raw" }
	c.RDBType = func(Object) byte { return rdb.TypeModule2 }
	if c.AppendCommands == nil {
		c.AppendCommands = appendRestore
	}
	Register(c, kind)
}

func appendRestore(dst, key []byte, o Object) []byte {
	encoded := o.Class().AppendRDB([]byte{rdb.TypeModule2}, o, nil)
	return AppendRestore(dst, key, encoded)
}

// AppendRestore appends a RESTORE command. encoded is the value's RDB type followed by its RDB form.
func AppendRestore(dst, key, encoded []byte) []byte {
	payload := rdb.AppendDumpFooter(encoded, 0)
	return resp.AppendCommand(dst, []byte("RESTORE"), key, []byte("0"), payload, []byte("REPLACE"))
}

// IsModule reports whether o has a module type.
func (o Object) IsModule() bool { return o.Class().module }

// TypeName is what TYPE answers.
func (o Object) TypeName() string {
	c := o.Class()
	if c.NameOf != nil {
		return c.NameOf(o)
	}
	return c.Name
}

// CoreTypeName is TypeName, but "module" for all module types.
func (o Object) CoreTypeName() string {
	if o.IsModule() {
		return "module"
	}
	return o.Class().Name
}

var typeNames = []string{"string", "list", "set", "zset", "hash", "stream"}

// TypeNames are all names that TYPE may answer for a key. The caller must not change them.
func TypeNames() []string { return typeNames }

// ModuleLoader decodes a module's value, which may be damaged or hostile. It hands the value
// to b if r.End returns nil. Otherwise it frees what it has built, and r holds the error.
type ModuleLoader func(r *rdb.ModuleReader, b Builder)

// LimitedBuilder is implemented by a Builder that limits memory use, because its input comes from a client (RESTORE).
type LimitedBuilder interface {
	// Spare returns how many bytes a value may allocate beyond what the size of its encoding justifies.
	Spare() int64
}

// Spare returns how many bytes a value loaded into b may allocate beyond what its encoded size justifies. Only a
// Rationed has a limit, because saved data must always load again.
func Spare(b Builder) int64 {
	if r, ok := b.(LimitedBuilder); ok {
		return r.Spare()
	}
	return math.MaxInt64
}

var moduleLoaders = map[rdb.ModuleID]ModuleLoader{}

// RegisterModuleLoader makes load the decoder of a module type, up to the version latest of
// its encoding. It is for init functions of types.
func RegisterModuleLoader(name string, latest int, load ModuleLoader) {
	addModuleLoader(name, latest, load)
	typeNames = append(typeNames, name)
}

func addModuleLoader(name string, latest int, load ModuleLoader) {
	rdb.RegisterModule(name, latest)
	RegisterLoader(rdb.TypeModule2, loadModule)
	moduleLoaders[rdb.NewModuleID(name, 0)] = load
}

func loadModule(r *rdb.Reader, b Builder) error {
	known := rdb.AtKnownModule(r)
	m := rdb.ReadModule(r)
	if known {
		moduleLoaders[m.ID.Type()](m, b)
	} else {
		m.Corruptf("Unknown module type '%s' of version %d", rdb.ModuleTypeName(uint64(m.ID)), m.ID.Version())
	}
	return m.Err()
}

// RegisterWrapped registers c as the class of a core type that is saved as a module value; see [rdb.WrappedType]. It
// fills in RDBType. load decodes both the module value and the type's native encoding.
func RegisterWrapped(c *Class, kind dict.Kind, t rdb.WrappedType, load ModuleLoader) {
	c.RDBType = func(Object) byte { return rdb.TypeModule2 }
	Register(c, kind)
	typeNames = append(typeNames, c.Name)

	addModuleLoader(rdb.ModuleTypeName(uint64(t.ID)), t.ID.Version(), load)
	RegisterLoader(t.Type, func(r *rdb.Reader, b Builder) error {
		m := t.Read(r)
		load(m, b)
		return m.Err()
	})
}
