package searchcmd

import (
	"bytes"
	"fmt"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/args"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/logs"
)

const (
	// Many programs compare the whole text of errExists, so it lacks the code that Redis 8.8 puts in front.
	errExists      = command.ReplyError("Index already exists")
	errAliasExists = command.ReplyError("Alias already exists")
	errNoAlias     = command.ReplyError("Alias does not exist")

	errNameIsAlias = command.ReplyError("Index name conflicts with an existing alias")
	errNameIsIndex = command.ReplyError("Alias conflicts with an existing index name")
)

// propagate replies OK and puts a command into the feed. It has a name that clients may use, so that
// a tool can send an AOF to a server.
func propagate(c *command.Ctx, name string, argv ...[]byte) error {
	c.Tx.AddChanges(1)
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
func (f indexCommands) openToChange(c *command.Ctx) (*search.Index, error) {
	ix, err := f.svc.Catalog.Open(c, c.Arg(1))
	if err != nil {
		return nil, err
	}
	return ix, mayChange(c, ix)
}

// parse reads a definition. That changes nothing, so a panic fails only the command.
func (f indexCommands) parse(read func() (*schema.Schema, error)) (def *schema.Schema, err error) {
	if !f.svc.Panics.Try("reading the definition of a search index", func() { def, err = read() }) {
		return nil, command.ErrPanicked
	}
	return def, err
}

// skipIfReplayed wraps a command that defines an index. If one from an AOF or a primary fails, the
// server goes on without it. A refusal would cost all keys for the sake of an index.
func (f indexCommands) skipIfReplayed(run command.Handler) command.Handler {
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

// create is FT.CREATE index [options] SCHEMA field ...
func (f indexCommands) create(c *command.Ctx) error {
	if ix := f.svc.Catalog.Named(c.Tx.DB(), c.Arg(1)); ix != nil {
		f.keepForCreator(c, ix)
		return errExists
	}
	if f.svc.Catalog.Aliased(c.Tx.DB(), c.Arg(1)) != nil && !replayed(c) {
		return errNameIsAlias
	}
	if err := chargeParsing(c); err != nil {
		return err
	}
	def, err := f.parse(func() (*schema.Schema, error) { return schema.Parse(string(c.Arg(1)), c.Argv[2:]) })
	if err != nil {
		return err
	}
	if err := def.CheckNew(0); err != nil && !replayed(c) {
		return err
	}
	if !c.MayUsePrefixes(def.Prefixes, def.Has(schema.Temporary)) {
		return search.ErrNoPermission
	}
	if err := chargeDefinition(c, nil, def); err != nil {
		return err
	}
	if err := f.svc.CheckColdDocuments(c.Tx, def); err != nil && !replayed(c) {
		return err
	}
	f.svc.Catalog.Create(c.Tx, def)
	return propagate(c, "FT.CREATE", c.Argv[1:]...)
}

// keepForCreator cancels the expiry of a temporary index when FT.CREATE finds that it already exists. Other primaries
// may have dropped the index by the time the command reaches them. FT.CREATE then recreates it there and succeeds, so
// it must survive here too. This holds even if FT._IDLE MARK has not arrived here yet.
func (f indexCommands) keepForCreator(c *command.Ctx, ix *search.Index) {
	if !ix.Schema().Has(schema.Temporary) || !f.svc.Config.Bool(config.ClusterEnabled) {
		return
	}
	_, err := f.svc.Catalog.Open(c, c.Arg(1))
	reachesAllPrimaries := c.MayBlock()
	if err == nil && reachesAllPrimaries {
		ix.Usage.Unmark()
	}
}

// alter is FT.ALTER index [SKIPINITIALSCAN] SCHEMA ADD field ...
func (f indexCommands) alter(c *command.Ctx) error {
	ix, err := f.openToChange(c)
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
	if err := chargeParsing(c); err != nil {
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
	if err := def.CheckNew(len(ix.Schema().Fields)); err != nil && !replayed(c) {
		return err
	}
	if err := chargeDefinition(c, ix.Schema(), def); err != nil {
		return err
	}
	f.svc.Catalog.Redefine(c.Tx, ix, def, !skipScan)
	return propagate(c, "FT.ALTER", c.Argv[1:]...)
}

// fieldName reads the name from the start of a field's definition.
func fieldName(a *command.Args) string {
	name := args.Value(a, "")
	if a.Flag("AS") {
		name = args.Value(a, "")
	}
	return string(name)
}

// drop is FT.DROPINDEX index [DD]. A temporary index takes its documents with it even without DD.
func (f indexCommands) drop(c *command.Ctx) error {
	if len(c.Argv) > 3 {
		return command.ErrArity(c.Spec)
	}
	if f.svc.Catalog.Find(c.Tx.DB(), c.Arg(1)) == nil && f.mayBeRedisOMForNode(c) {
		return command.ReplyError("Unknown index name")
	}
	ix, err := f.openToChange(c)
	if err != nil {
		return err
	}
	def, a := ix.Schema(), c.Args(2)
	keep := a.Flag(keepDocuments)
	dd := !keep && a.Flag("DD")
	if a.More() && len(a.Peek()) > 0 && !replayed(c) { // older versions of redis-py send "" in place of DD
		return command.ReplyError(args.Unlisted)
	}
	if err := ix.Health.Err(); err != nil && dd && !replayed(c) {
		return err // a disabled index cannot list its documents
	}

	withDocuments := dd || !keep && def.Has(schema.Temporary)
	if withDocuments && !ix.Health.Disabled() {
		unindexed := ix.Unindexed(c.Tx)
		ix.RLock() // keeps the dropped index from being freed while we read it
		f.svc.Catalog.Drop(c.Tx, ix)
		deleteDocuments(c, ix, unindexed)
		ix.RUnlock()
	} else {
		f.svc.Catalog.Drop(c.Tx, ix)
	}

	if def.Name != string(c.Arg(1)) {
		f.svc.Logf(logs.Notice, "Search index %q was dropped through its alias %q", def.Name, c.Arg(1))
	}
	if def.Has(schema.Temporary) {
		return propagate(c, "FT.DROPINDEX", []byte(def.Name), []byte(keepDocuments))
	}
	return propagate(c, "FT.DROPINDEX", []byte(def.Name))
}

// mayBeRedisOMForNode reports whether the client is node-redis, which Redis OM for Node uses. Redis OM drops each index
// before it first creates it, and compares the whole text of the error. The result is false in a cluster, whose nodes
// need the usual text from each other.
func (f indexCommands) mayBeRedisOMForNode(c *command.Ctx) bool {
	isNodeRedis := c.Caller != nil && strings.HasPrefix(c.Caller.Library(), "node-redis")
	return isNodeRedis && !f.svc.Config.Bool(config.ClusterEnabled)
}

// dropIfExists is the form of FT.DROPINDEX for replicas, to which a missing index is a success.
func (f indexCommands) dropIfExists(c *command.Ctx) error {
	return ignoring(search.ErrNoIndex(c, c.Arg(1)), f.drop)(c)
}

// keepDocuments tells a replica to leave the documents of a temporary index alone. The primary names
// those that it has deleted. Clients may send it too: it only deletes less, and an AOF can be piped
// into a server.
const keepDocuments = "_FORCEKEEPDOCS"

// deleteDocuments deletes the keys that are in ix, and those that it has yet to scan.
func deleteDocuments(c *command.Ctx, ix *search.Index, unindexed [][]byte) {
	del := []byte("DEL")
	remove := func(key []byte) {
		if !c.Tx.Hidden(key) && c.Tx.Delete(keyspace.KeyOf(key)) {
			c.Event(command.EventGeneric, "del", key)
			c.Effect(del, key)
		}
	}
	for d := range ix.Docs.All {
		remove(bytes.Clone(d.Key()))
	}
	for _, key := range unindexed {
		remove(key)
	}
}

// list is FT._LIST.
func (f indexCommands) list(c *command.Ctx) error {
	var names set
	for _, ix := range f.svc.Catalog.All() {
		if ix.DB() == c.Tx.DB() {
			names = append(names, ix.Schema().Name)
		}
	}
	write(c.W, names)
	return nil
}

// definitions is FT._DEFINITIONS.
func (f indexCommands) definitions(c *command.Ctx) error {
	if !c.ReadsAllKeys() {
		return search.ErrNoPermission
	}
	c.W.Bulk(f.svc.Export())
	return nil
}

// chargeParsing charges the budget for reading a definition from the arguments of c. Any of them
// may be a JSON path or a filter, but only a long one makes much of a difference.
func chargeParsing(c *command.Ctx) error {
	const short, argumentBytes = 64, 128
	for _, arg := range c.Argv {
		if !c.Budget().Take(argumentBytes + schema.CompiledFactor*max(len(arg)-short, 0)) {
			break
		}
	}
	return c.Budget().Err()
}

// chargeDefinition charges the budget for keeping def in place of old, which may be nil.
func chargeDefinition(c *command.Ctx, old, def *schema.Schema) error {
	growth := search.DefinitionBytes(def)
	if old != nil {
		growth -= search.DefinitionBytes(old)
	}
	c.Budget().Keep(int(max(growth, 0)))
	return c.Budget().Err()
}
