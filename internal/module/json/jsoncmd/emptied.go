package jsoncmd

import (
	"errors"
	"slices"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/module"
	"sigrun/internal/module/json"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/storage/keyspace"
)

// When JSON.DEL empties the root of a document, Redis 8 and Sigrun delete the key. Earlier versions of Redis and
// valkey-json keep it. The other servers all propagate the command unchanged. So the right way to replay it depends on
// its origin, the server that first ran it. There are three ways to tell:
//
//   - Sigrun propagates DEL or JSON.CLEAR instead, which mean the same everywhere.
//   - The snapshot that precedes the commands names the origin's version (Settings.DropsEmptyJSON).
//   - That snapshot can be missing or outdated, as after an upgrade. But servers propagate only writes that have
//     changed something. So a later write that does nothing here shows what the origin did with the key (reconcile).

// finishEmptied handles a JSON.DEL that has emptied the root of its document. It deletes the key, as Redis 8 does. It
// keeps the key for clients that expect valkey-json, and when replaying from a server that keeps it.
func finishEmptied(c *command.Ctx) {
	key := c.Keys[0]
	if module.ForValkey(c) || c.Replayed() && !originDropsEmpty(c) {
		c.Effect([]byte("JSON.CLEAR"), key.B, []byte("$"))
		return
	}
	c.Tx.Delete(key)
	c.Event(command.EventGeneric, "del", key.B)
	c.Effect([]byte("DEL"), key.B)
}

func originDropsEmpty(c *command.Ctx) bool {
	return c.Settings.DropsEmptyJSON != nil && c.Settings.DropsEmptyJSON()
}

func isEmptyContainer(v jsondoc.Value) bool { return v.Kind().IsContainer() && v.Len() == 0 }

var (
	// conditionalCreators can do nothing, without an error, if one of their keys exists.
	conditionalCreators = []string{"set", "setnx", "msetnx", "msetex"}
	// conditionalMovers can do nothing, without an error, if their destination key exists.
	conditionalMovers = []string{"renamenx", "copy", "move"}
)

// emptyRootFor has the commands that can add to an emptied document, and the root that each one needs.
var emptyRootFor = map[string]string{
	"json.set":       "{}",
	"json.mset":      "{}",
	"json.merge":     "{}",
	"json.arrappend": "[]",
	"json.arrinsert": "[]",
}

// reconcile is called after a replayed command has changed nothing; err is its error, if any. Servers disagree on
// whether an emptied JSON document keeps its key. If that explains the outcome, reconcile deletes or restores the key
// to match the server that first ran the command. It reports whether the command should run again.
func reconcile(c *command.Ctx, err error) (again bool, failure error) {
	name := c.Spec.Name
	switch {
	case !c.Spec.Is(command.Write) || len(c.Keys) == 0:
		return false, nil
	case c.Origin == command.FromScript: // a script propagated whole may contain calls that were no-ops originally too
		return false, nil
	case c.Spec.Categories&command.CatJSON != 0:
		return reconcileJSON(c, err)
	case err != nil && c.Spec.IsSyntaxError(err.Error()):
		return false, nil
	case err != nil: // probably WRONGTYPE, which each module words differently
		return dropEmpty(c, c.Keys, c.Tx.DB())
	case slices.Contains(conditionalCreators, name):
		return dropEmpty(c, c.Keys, c.Tx.DB())
	case slices.Contains(conditionalMovers, name):
		return dropEmpty(c, c.Keys[len(c.Keys)-1:], destinationDB(c))
	}
	return false, nil
}

// reconcileJSON is called after a replayed JSON command has changed nothing. It deletes an emptied document that the
// originating server has dropped, or restores one that it has kept. It reports whether the command should run again.
func reconcileJSON(c *command.Ctx, err error) (again bool, failure error) {
	// JSON.SET of the root does nothing only because of NX or XX.
	unmetCondition := err == nil && c.Spec.Name == "json.set" && isRoot(c.Arg(2))
	if unmetCondition {
		if dropped, err := dropEmpty(c, c.Keys, c.Tx.DB()); dropped || err != nil {
			return dropped, err
		}
	}

	root, canFill := emptyRootFor[c.Spec.Name]
	lacksKey := unmetCondition || errors.Is(err, errNotAtRoot) || errors.Is(err, errNoKey)
	mayHaveDropped := originDropsEmpty(c)
	return canFill && lacksKey && mayHaveDropped && restoreEmpty(c, root), nil
}

// destinationDB is the database that RENAMENX, COPY or MOVE writes to. The command must be well-formed.
func destinationDB(c *command.Ctx) int {
	db := int64(c.Tx.DB())
	if c.Spec.Name == "move" {
		db, _ = num.ParseInt(c.Arg(2))
	}
	for a := c.Args(3); a.More(); {
		if a.Option("db") {
			db = a.Int()
		} else {
			a.Next()
		}
	}
	return int(db)
}

// dropEmpty deletes those of the keys in database db that are empty documents. It reports whether there were any.
// If it cannot read a cold document, it deletes none.
func dropEmpty(c *command.Ctx, keys []keyspace.Key, db int) (dropped bool, err error) {
	selected := c.Tx.DB()
	c.Tx.Select(db)
	defer c.Tx.Select(selected)

	var empty []keyspace.Key
	for _, key := range keys {
		if !c.Tx.Touch(key) {
			continue
		}
		o, _ := c.Tx.LookupRaw(key)
		if !json.Is(o) {
			continue
		}
		if o, err = c.Tx.Cold().Load(o); err != nil {
			return false, err
		}
		if isEmptyContainer(json.Root(o)) {
			empty = append(empty, key)
		}
	}
	for _, key := range empty {
		c.Tx.Delete(key)
	}
	return len(empty) > 0, nil
}

// restoreEmpty stores the document root under each missing key of the command. It reports whether there were any.
func restoreEmpty(c *command.Ctx, root string) (restored bool) {
	var parser jsondoc.Parser
	var editor jsondoc.Editor
	v, _ := parser.Parse([]byte(root)) // the text is one of our constants

	for _, key := range c.Keys {
		if !c.Tx.Exists(key) {
			storeDocument(c, &editor, key, v)
			restored = true
		}
	}
	return restored
}
