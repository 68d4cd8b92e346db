package searchcmd

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/args"
	"sigrun/internal/module/search/postings"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/logs"
)

const (
	errExists      = command.ReplyError("Index already exists")
	errAliasExists = command.ReplyError("Alias already exists")
	errNoAlias     = command.ReplyError("Alias does not exist")

	errNameIsAlias = command.ReplyError("Index name conflicts with an existing alias")
	errNameIsIndex = command.ReplyError("Alias conflicts with an existing index name")
)

// changed replies OK and puts a command into the feed. It has a name that clients may use, so that
// a tool can send an AOF to a server.
func changed(c *command.Ctx, name string, argv ...[]byte) error {
	c.Tx.Dirty++
	c.Effect(append([][]byte{[]byte(name)}, argv...)...)
	c.W.OK()
	return nil
}

// replayed reports whether c comes from a primary or an AOF. Its writer may have had laxer rules.
func replayed(c *command.Ctx) bool { return c.Origin == command.FromReplay }

// mayChange checks that the user of c may change an index. Others rely on it to find their keys, so
// that takes the right to write those keys.
func mayChange(c *command.Ctx, ix *search.Index) error {
	if !c.MayUsePrefixes(ix.Schema().Prefixes, true) {
		return search.ErrNoPermission
	}
	return nil
}

// openToChange opens the index in the first argument for a command that changes it.
func (f *family) openToChange(c *command.Ctx, unknown error) (*search.Index, error) {
	ix, err := f.open(c, unknown)
	if err != nil {
		return nil, err
	}
	return ix, mayChange(c, ix)
}

// parse reads a definition. That changes nothing, so a panic fails only the command.
func (f *family) parse(read func() (*schema.Schema, error)) (def *schema.Schema, err error) {
	if !f.svc.Panics.Try("reading the definition of a search index", func() { def, err = read() }) {
		return nil, command.ErrPanicked
	}
	return def, err
}

// dispensable wraps a command that defines an index. If one from an AOF or a primary fails, the
// server goes on without it. A refusal would cost all keys for the sake of an index.
func (f *family) dispensable(run command.Handler) command.Handler {
	return func(c *command.Ctx) error {
		err := run(c)
		if err == nil || !replayed(c) {
			return err
		}
		f.svc.LeftOut.Add(fmt.Sprintf("the command %s %q: %q", strings.ToUpper(c.Spec.Name), c.Arg(1), err))
		c.W.OK()
		return nil
	}
}

// FT.CREATE index [options] SCHEMA field ...

func (f *family) create(c *command.Ctx) error {
	if ix := f.svc.Named(c.Tx.DB(), c.Arg(1)); ix != nil {
		f.keepForCreator(c, ix)
		return errExists
	}
	if f.svc.Aliased(c.Tx.DB(), c.Arg(1)) != nil && !replayed(c) {
		return errNameIsAlias
	}
	if err := affordParsing(c); err != nil {
		return err
	}
	def, err := f.parse(func() (*schema.Schema, error) { return schema.Parse(string(c.Arg(1)), c.Argv[2:]) })
	if err != nil {
		return err
	}
	if !c.MayUsePrefixes(def.Prefixes, def.Has(schema.Temporary)) {
		return search.ErrNoPermission
	}
	if err := affordDefinition(c, nil, def); err != nil {
		return err
	}
	f.svc.Create(c.Tx, def)
	return changed(c, "FT.CREATE", c.Argv[1:]...)
}

// keepForCreator saves an expiring index that FT.CREATE has found under its name. Other primaries may
// have dropped it already, or do so before the command reaches them. It then creates the index there
// and succeeds, so that has to stay here. This holds even if the mark is still on its way.
func (f *family) keepForCreator(c *command.Ctx, ix *search.Index) {
	if !ix.Schema().Has(schema.Temporary) || !f.svc.Config.Bool(config.ClusterEnabled) {
		return
	}
	_, err := f.svc.Open(c, c.Arg(1))
	reachesAllPrimaries := c.MayBlock()
	if err == nil && reachesAllPrimaries {
		ix.Usage.Unmark()
	}
}

// FT.ALTER index [SKIPINITIALSCAN] SCHEMA ADD field ...

func (f *family) alter(c *command.Ctx) error {
	ix, err := f.openToChange(c, errUnknownName)
	if err != nil {
		return err
	}
	a := command.NewArgs(c.Argv[2:])
	skipScan := a.Flag("SKIPINITIALSCAN")
	switch {
	case !a.Flag("SCHEMA"):
		return command.ReplyError("ALTER must be followed by SCHEMA")
	case !a.Flag("ADD"):
		return command.ReplyError("Unknown action passed to ALTER SCHEMA")
	case !a.More():
		return command.ReplyError("No fields provided")
	}
	if err := affordParsing(c); err != nil {
		return err
	}
	def, err := f.parse(func() (*schema.Schema, error) { return ix.Schema().Alter(c.Argv[2+a.Pos():]) })
	if err != nil {
		if c.Spec.Name == "ft._alterifnx" && ix.Schema().Field(fieldName(a)) != nil {
			c.W.OK()
			return nil
		}
		return err
	}
	if err := affordDefinition(c, ix.Schema(), def); err != nil {
		return err
	}
	f.svc.Redefine(c.Tx, ix, def, !skipScan)
	return changed(c, "FT.ALTER", c.Argv[1:]...)
}

// fieldName reads the name from the start of a field's definition.
func fieldName(a *command.Args) string {
	name := args.Value(a, "")
	if a.Flag("AS") {
		name = args.Value(a, "")
	}
	return string(name)
}

// FT.DROPINDEX index [DD]

func (f *family) drop(c *command.Ctx) error {
	if len(c.Argv) > 3 {
		return command.ErrArity(c.Spec)
	}
	ix, err := f.openToChange(c, errUnknownIndex)
	if err != nil {
		return err
	}
	def, a := ix.Schema(), command.NewArgs(c.Argv[2:])
	keep := a.Flag(KeepDocuments)
	asked := !keep && a.Flag("DD")
	if err := ix.Health.Err(); err != nil && asked && !replayed(c) {
		return err // it does not know its documents
	}
	if !ix.Health.Disabled() && (asked || !keep && def.Has(schema.Temporary)) {
		unscanned := f.svc.Unscanned(c.Tx, ix)
		ix.RLock() // which keeps the documents from being freed
		f.svc.Drop(c.Tx, ix)
		deleteDocuments(c, ix, unscanned)
		ix.RUnlock()
	} else {
		f.svc.Drop(c.Tx, ix)
	}
	if def.Name != string(c.Arg(1)) {
		f.svc.Logf(logs.Notice, "Search index %q was dropped through its alias %q", def.Name, c.Arg(1))
	}
	if def.Has(schema.Temporary) {
		return changed(c, "FT.DROPINDEX", []byte(def.Name), []byte(KeepDocuments))
	}
	return changed(c, "FT.DROPINDEX", []byte(def.Name))
}

// KeepDocuments tells a replica to leave the documents of a temporary index alone. The primary names
// those that it has deleted. Clients may send it too: it only deletes less, and an AOF can be piped
// into a server.
const KeepDocuments = "_FORCEKEEPDOCS"

// deleteDocuments deletes the keys that are in ix, and those that it has yet to scan.
func deleteDocuments(c *command.Ctx, ix *search.Index, unscanned [][]byte) {
	del, used := []byte("DEL"), c.Tx.Used
	c.Tx.Used = nil // the keys are permitted by their prefixes
	remove := func(key []byte) {
		if !c.Tx.Hidden(key) && c.Tx.Delete(keyspace.KeyOf(key)) {
			c.Event(command.EventGeneric, "del", key)
			c.Effect(del, key)
		}
	}
	for id := ix.Next(1); id != postings.End; id = ix.Next(id + 1) {
		remove(bytes.Clone(ix.Doc(id).Key()))
	}
	for _, key := range unscanned {
		remove(key)
	}
	c.Tx.Used = used
}

// FT.ALIASADD alias index, FT.ALIASUPDATE alias index

func (f *family) aliasAdd(c *command.Ctx) error {
	ix, old := f.svc.Named(c.Tx.DB(), c.Arg(2)), f.svc.Aliased(c.Tx.DB(), c.Arg(1))
	if ix == nil {
		return command.ReplyError("Unknown index name (or name is an alias itself)")
	}
	if err := mayChange(c, ix); err != nil {
		return err
	}
	name := "FT.ALIASADD"
	switch {
	case f.svc.Named(c.Tx.DB(), c.Arg(1)) != nil && !replayed(c):
		return errNameIsIndex
	case c.Spec.Name == "ft.aliasupdate":
		name = "FT.ALIASUPDATE"
	case old != nil:
		return errAliasExists
	}
	if err := f.unalias(c); err != nil && err != errNoAlias {
		return err
	}
	def := ix.Schema().Clone()
	def.Aliases = append(def.Aliases, string(c.Arg(1)))
	f.svc.Redefine(c.Tx, ix, def, false)
	return changed(c, name, c.Argv[1:]...)
}

// unalias removes the alias in the first argument.
func (f *family) unalias(c *command.Ctx) error {
	ix := f.svc.Aliased(c.Tx.DB(), c.Arg(1))
	if ix == nil {
		return errNoAlias
	}
	if err := mayChange(c, ix); err != nil {
		return err
	}
	def := ix.Schema().Clone()
	def.Aliases = slices.DeleteFunc(def.Aliases, func(alias string) bool { return alias == string(c.Arg(1)) })
	f.svc.Redefine(c.Tx, ix, def, false)
	return nil
}

// FT.ALIASDEL alias

func (f *family) aliasDel(c *command.Ctx) error {
	if err := f.unalias(c); err != nil {
		return err
	}
	return changed(c, "FT.ALIASDEL", c.Arg(1))
}

// FT.ALIASLIST index

func (f *family) aliasList(c *command.Ctx) error {
	ix, err := f.open(c, errUnknownName)
	if err == nil {
		write(c.W, set(bulks(ix.Schema().Aliases)))
	}
	return err
}

// FT._LIST

func (f *family) list(c *command.Ctx) error {
	var names set
	for _, ix := range f.svc.Indexes(c.Tx.DB()) {
		names = append(names, ix.Schema().Name)
	}
	write(c.W, names)
	return nil
}

// FT._DEFINITIONS

func (f *family) definitions(c *command.Ctx) error {
	if !c.ReadsAllKeys() {
		return search.ErrNoPermission
	}
	c.W.Bulk(search.Export(f.svc))
	return nil
}
