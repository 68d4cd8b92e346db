package jsoncmd

import (
	"errors"
	"slices"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/module/json"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/storage/keyspace"
)

// When JSON.DEL empties the root of a document, Redis 8 deletes the key. Earlier versions and
// Sigrun keep it. All of them pass the command on as it is, so a replay has to know its writer:
//
//   - Sigrun writes JSON.CLEAR instead, which means the same everywhere.
//   - The snapshot that the commands follow names its writer (Settings.DropsEmptyJSON).
//   - That can be missing or outdated, as after an upgrade. But servers pass on only writes that
//     have changed something. So a later write that does nothing here shows what became of the key.

// finishEmptied ends a JSON.DEL that has emptied the root of the open document.
func (c *call) finishEmptied() {
	k := c.ctx.Keys[0]
	if c.replayed() && writerDropsEmpty(c.ctx) {
		c.ctx.Tx.Delete(k)
		c.ctx.Event(command.EventGeneric, "del", k.B)
		c.ctx.Effect([]byte("DEL"), k.B)
		return
	}
	c.ctx.Effect([]byte("JSON.CLEAR"), k.B, []byte("$"))
}

func writerDropsEmpty(c *command.Ctx) bool {
	return c.Settings.DropsEmptyJSON != nil && c.Settings.DropsEmptyJSON()
}

// Reconcile takes a replayed command that has changed nothing, and its error. If an emptied
// document explains that, it makes the key what the writer had, and reports that the command
// should run again.
func Reconcile(c *command.Ctx, err error) (again bool) {
	switch name := c.Spec.Name; {
	case !c.Spec.Is(command.Write) || len(c.Keys) == 0:
		return false
	case c.Origin == command.FromScript: // a script is passed on whole, also with calls that do nothing
		return false
	case c.Spec.Categories&command.CatJSON != 0:
		return reconcileJSON(c, err)
	case err != nil: // such as WRONGTYPE, in the words of any module
		return !c.Spec.IsSyntaxError(err.Error()) && dropEmpty(c, c.Keys, c.Tx.DB())
	case slices.Contains(creators, name):
		return dropEmpty(c, c.Keys, c.Tx.DB())
	case name == "renamenx" || name == "copy" || name == "move":
		return dropEmpty(c, c.Keys[len(c.Keys)-1:], destinationDB(c))
	}
	return false
}

// creators can be told to do nothing, without an error, if one of their keys exists.
var creators = []string{"set", "setnx", "msetnx", "msetex"}

// fillers can add to an empty root. The value is the root that they need.
var fillers = map[string]string{
	"json.set": "{}", "json.mset": "{}", "json.merge": "{}", "json.arrappend": "[]", "json.arrinsert": "[]",
}

func reconcileJSON(c *command.Ctx, err error) (again bool) {
	unmetCondition := err == nil && c.Spec.Name == "json.set" && isRoot(c.Arg(2))
	if unmetCondition && dropEmpty(c, c.Keys, c.Tx.DB()) {
		return true
	}
	root, fills := fillers[c.Spec.Name]
	lacksKey := unmetCondition || errors.Is(err, errNotAtRoot) || errors.Is(err, errNoKey)
	return fills && lacksKey && writerDropsEmpty(c) && restoreEmpty(c, root)
}

// destinationDB is the database that RENAMENX, COPY or MOVE writes to. The command is well-formed.
func destinationDB(c *command.Ctx) int {
	db := int64(c.Tx.DB())
	if c.Spec.Name == "move" {
		db, _ = num.ParseInt(c.Arg(2))
	}
	for args := c.Args(3); args.More(); {
		if args.Option("db") {
			db = args.Int()
		} else {
			args.Next()
		}
	}
	return int(db)
}

// dropEmpty deletes those of the keys in database db that are empty documents, and reports
// whether there were any.
func dropEmpty(c *command.Ctx, keys []keyspace.Key, db int) (dropped bool) {
	defer c.Tx.Select(c.Tx.DB())
	c.Tx.Select(db)
	for _, k := range keys {
		if o, found := c.Tx.LookupWrite(k); found && json.Is(o) && isEmpty(json.Of(o).Root()) {
			c.Tx.Delete(k)
			dropped = true
		}
	}
	return dropped
}

func isEmpty(v jsondoc.Value) bool { return (arrays | objects).has(v) && v.Len() == 0 }

// restoreEmpty stores the document root under each missing key of the command, and reports
// whether there were any.
func restoreEmpty(ctx *command.Ctx, root string) (restored bool) {
	c := call{ctx: ctx}
	v, _ := c.parser.Add([]byte(root)) // a constant
	for i, k := range ctx.Keys {
		if !ctx.Tx.Exists(k) {
			a := assignment{key: i, value: v}
			a.apply(&c, storeDocument)
			restored = true
		}
	}
	return restored
}
