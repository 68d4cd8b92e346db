package pathhashcmd

import (
	"sigrun/internal/command"
	"sigrun/internal/datatype/pathhash"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// target is the path hash that a command changes.
type target struct {
	reader
	m keyspace.Mutable
}

// open looks up the key, unless args has an error.
func (t *target) open(c *command.Ctx, args *command.Args) (err error) {
	if err := args.Err(); err != nil {
		return err
	}
	t.exists, err = c.Mutate(&t.m, c.Keys[0], pathhash.Is)
	if t.exists {
		t.paths = pathhash.Of(t.m.Object)
	}
	return err
}

// changed ends a command that has made n changes, and sends the keyspace event named after the command.
func (t *target) changed(c *command.Ctx, n int) {
	key := c.Keys[0]
	if t.exists {
		t.m.Changed(n)
	} else {
		c.Tx.Store(key, value.KindPathHash, t.paths.Word(), keyspace.NoExpiry)
		c.Tx.AddChanges(n - 1)
		c.Event(command.EventNew, "new", key.B)
	}
	c.Event(command.EventPathHash, c.Spec.Name, key.B)
	if t.paths.Count(nil) == 0 {
		t.m.Remove()
		c.Event(command.EventGeneric, "del", key.B)
	}
}

// runPHSet answers PHSET key path [FNX | FXX] FIELDS n field value …: OK, or null if the condition fails for a field.
func runPHSet(c *command.Ctx) error {
	args := c.Args(3)
	onlyNew := args.Flag("fnx")
	onlyExisting := !onlyNew && args.Flag("fxx")
	g := group{c.Arg(2), nextFieldsBlock(&args, fieldAndValue)}
	expectEnd(&args)
	var t target
	if err := t.open(c, &args); err != nil {
		return err
	}
	if onlyNew && t.countExisting(g) > 0 || onlyExisting && t.countExisting(g) < len(g.words)/fieldAndValue {
		c.W.Null()
		return nil
	}
	return t.set(c, g)
}

// countExisting returns how many of the fields that g would set exist.
func (t *target) countExisting(g group) (n int) {
	h, ok := t.fields(g.path)
	for i := 0; ok && i < len(g.words); i += fieldAndValue {
		if h.Has(g.words[i]) {
			n++
		}
	}
	return n
}

// runPHMSet answers PHMSET key path FIELDS n field value … …: OK.
func runPHMSet(c *command.Ctx) error {
	args := c.Args(2)
	groups := appendGroups(make([]group, 0, 4), &args, fieldAndValue)
	var t target
	if err := t.open(c, &args); err != nil {
		return err
	}
	return t.set(c, groups...)
}

func (t *target) set(c *command.Ctx, groups ...group) error {
	for _, g := range groups {
		if len(g.path) > pathhash.MaxPath {
			return command.ErrStringTooLong
		}
	}
	if !t.exists {
		t.paths = pathhash.New(c.Tx.Heap(c.Keys[0]))
	}
	n := 0
	for _, g := range groups {
		t.paths.Set(c.Settings.Limits, g.path, g.words)
		n += len(g.words) / fieldAndValue
	}
	t.changed(c, n)
	c.W.OK()
	return nil
}

// runPHDel answers PHDEL key path [field …]: how many fields it has deleted. Without fields it is PHPATHDEL.
func runPHDel(c *command.Ctx) error {
	args := c.Args(3)
	path, fields := c.Arg(2), args.Rest()
	return deleteWith(c, &args, func(p pathhash.PathHash) int {
		if len(fields) == 0 {
			return p.Delete(path)
		}
		return p.Remove(path, fields)
	})
}

// runPHPathDel answers PHPATHDEL key path [WITHSUBPATHS]: how many paths it has deleted.
func runPHPathDel(c *command.Ctx) error {
	args := c.Args(3)
	path, subpaths := c.Arg(2), args.Flag("withsubpaths")
	expectEnd(&args)
	return deleteWith(c, &args, func(p pathhash.PathHash) int {
		if subpaths {
			return p.DeletePrefix(path)
		}
		return p.Delete(path)
	})
}

// deleteWith calls remove if the key exists, and replies with its count.
func deleteWith(c *command.Ctx, args *command.Args, remove func(pathhash.PathHash) int) error {
	var t target
	err := t.open(c, args)
	if !t.exists {
		return c.OrZero(err)
	}
	n := remove(t.paths)
	if n > 0 {
		t.changed(c, n)
	}
	c.W.Int(int64(n))
	return nil
}
