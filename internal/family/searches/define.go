package searches

import (
	"bytes"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/ds/postings"
	"sigrun/internal/keyspace"
	"sigrun/internal/logs"
	"sigrun/internal/search"
	"sigrun/internal/search/args"
	"sigrun/internal/search/schema"
)

const (
	errExists      = command.ReplyError("Index already exists")
	errAliasExists = command.ReplyError("Alias already exists")
	errNoAlias     = command.ReplyError("Alias does not exist")
)

// changed replies OK and puts a command into the feed.
func changed(c *command.Ctx, name string, argv ...[]byte) error {
	c.Tx.Dirty++
	c.Effect(append([][]byte{[]byte(name)}, argv...)...)
	c.W.OK()
	return nil
}

// FT.CREATE index [options] SCHEMA field ...

func (f *family) create(c *command.Ctx) error {
	if f.svc.Named(c.Tx.DB(), c.Arg(1)) != nil {
		return errExists
	}
	def, err := schema.Parse(string(c.Arg(1)), c.Argv[2:])
	if err != nil {
		return err
	}
	if !c.MayUsePrefixes(def.Prefixes, def.Has(schema.Temporary)) {
		return search.ErrNoPermission
	}
	f.svc.Create(c.Tx, def)
	return changed(c, "FT._CREATEIFNX", c.Argv[1:]...)
}

// FT.ALTER index [SKIPINITIALSCAN] SCHEMA ADD field ...

func (f *family) alter(c *command.Ctx) error {
	ix, err := f.open(c, errUnknownName)
	if err != nil {
		return err
	}
	a := args.New(c.Argv[2:])
	skipScan := a.Flag("SKIPINITIALSCAN")
	switch {
	case !a.Flag("SCHEMA"):
		return command.ReplyError("ALTER must be followed by SCHEMA")
	case !a.Flag("ADD"):
		return command.ReplyError("Unknown action passed to ALTER SCHEMA")
	case !a.More():
		return command.ReplyError("No fields provided")
	}
	def, err := ix.Schema().Alter(c.Argv[2+a.Pos():])
	if err == nil {
		f.svc.Redefine(c.Tx, ix, def, !skipScan)
	} else if c.Spec.Name == "ft.alter" || ix.Schema().Field(fieldName(a)) == nil {
		return err
	}
	return changed(c, "FT._ALTERIFNX", c.Argv[1:]...)
}

// fieldName reads the name from the start of a field's definition.
func fieldName(a *args.Reader) string {
	name := a.Next("")
	if a.Flag("AS") {
		name = a.Next("")
	}
	return string(name)
}

// FT.DROPINDEX index [DD]

func (f *family) drop(c *command.Ctx) error {
	if len(c.Argv) > 3 {
		return command.ErrArity(c.Spec)
	}
	ix, err := f.open(c, errUnknownIndex)
	if err != nil {
		return err
	}
	const keep = "_FORCEKEEPDOCS"
	def, a := ix.Schema(), args.New(c.Argv[2:])
	if !a.Flag(keep) && (a.Flag("DD") || def.Has(schema.Temporary)) {
		if !c.MayUsePrefixes(def.Prefixes, true) {
			return search.ErrNoPermission
		}
		f.svc.FinishScan(c.Tx, ix)
		ix.RLock() // which keeps the documents from being freed
		f.svc.Drop(c.Tx, ix)
		deleteDocuments(c, ix)
		ix.RUnlock()
	} else {
		f.svc.Drop(c.Tx, ix)
	}
	if def.Name != string(c.Arg(1)) {
		f.svc.Logf(logs.Notice, "Search index %q was dropped through its alias %q", def.Name, c.Arg(1))
	}
	return changed(c, "FT._DROPINDEXIFX", []byte(def.Name), []byte(keep))
}

func deleteDocuments(c *command.Ctx, ix *search.Index) {
	del, used := []byte("DEL"), c.Tx.Used
	c.Tx.Used = nil // the keys are permitted by their prefixes
	for id := ix.Next(1); id != postings.End; id = ix.Next(id + 1) {
		if key := bytes.Clone(ix.Doc(id).Key()); !keyspace.Hidden(c.Tx, key) && c.Tx.Delete(keyspace.KeyOf(key)) {
			c.Event(command.EventGeneric, "del", key)
			c.Effect(del, key)
		}
	}
	c.Tx.Used = used
}

// FT.ALIASADD alias index, FT.ALIASUPDATE alias index

func (f *family) aliasAdd(c *command.Ctx) error {
	ix, old := f.svc.Named(c.Tx.DB(), c.Arg(2)), f.svc.Aliased(c.Tx.DB(), c.Arg(1))
	name := "FT._ALIASADDIFNX"
	switch {
	case ix == nil:
		return command.ReplyError("Unknown index name (or name is an alias itself)")
	case !c.MayUsePrefixes(ix.Schema().Prefixes, false):
		return search.ErrNoPermission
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
	def := ix.Schema().Clone()
	if !c.MayUsePrefixes(def.Prefixes, false) {
		return search.ErrNoPermission
	}
	def.Aliases = slices.DeleteFunc(def.Aliases, func(alias string) bool { return alias == string(c.Arg(1)) })
	f.svc.Redefine(c.Tx, ix, def, false)
	return nil
}

// FT.ALIASDEL alias

func (f *family) aliasDel(c *command.Ctx) error {
	if err := f.unalias(c); err != nil {
		return err
	}
	return changed(c, "FT._ALIASDELIFX", c.Arg(1))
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
