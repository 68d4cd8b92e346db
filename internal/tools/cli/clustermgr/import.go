package clustermgr

import (
	"errors"
	"fmt"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/tools/cli/session"
)

// importKeys moves or copies database 0 of a standalone server into the cluster.
//
// It scans the source, and has that MIGRATE each key to the owner of its slot. So the values do not pass through this
// program, and the source must be able to reach the nodes.
func importKeys(c *cluster, args []string) error {
	member, err := nodeAt(args[0])
	if err != nil {
		return err
	}
	if c.options.From == "" {
		return errors.New("[ERR] Option '--cluster-from' is required for subcommand 'import'.")
	}
	source, err := nodeAt(c.options.From)
	if err != nil {
		return errors.New("[ERR] Invalid --cluster-from host. You need to pass a valid address (ie. 120.0.0.1:7000).")
	}

	c.say(step, ">>> Importing data from %s to cluster %s", source, member)
	if err := c.load(args[0]); err != nil {
		return err
	}
	if inspect(c, c.nodes) > 0 {
		return session.ErrReported
	}
	im := importer{cluster: c, source: source}
	if err := im.openSource(); err != nil {
		return err
	}
	if err := im.run(); err != nil {
		return err
	}
	return im.conclude()
}

// importer takes the keys of a standalone server into a cluster that covers all slots.
type importer struct {
	*cluster
	source *node
}

// openSource logs in to the source, and says how many keys it has.
func (im importer) openSource() error {
	e := im.endpoint(im.source)
	e.User, e.Password = im.options.FromUser, im.options.FromPassword
	clustered, err := im.login(im.source, e)
	if err != nil {
		return err
	}
	if clustered {
		return failf("[ERR] The source node should not be a cluster node.")
	}

	keyspace, err := im.source.info("INFO", "keyspace")
	if err != nil {
		return err
	}
	count := keyspace.Databases()[0]
	if rest := keyspace.Keys() - count; rest > 0 && !im.options.OnlyDB0 {
		return fmt.Errorf("[ERR] %s has %d keys in other databases than 0. Pass -n 0 to import without them.",
			im.source, rest)
	}
	im.say(warning, "*** Importing %d keys from DB 0", count)
	return nil
}

// conclude says what stays on the source. It fails if keys that should have moved are still there.
func (im importer) conclude() error {
	keyspace, err := im.source.info("INFO", "keyspace")
	count := keyspace.Databases()[0]
	switch rest := keyspace.Keys() - count; {
	case err != nil:
		return err
	case count > 0 && !im.options.Copy:
		return fmt.Errorf("[ERR] %s still has %d keys in database 0. Stop its writers and try again.", im.source, count)
	case rest > 0:
		im.session.Logf("Covered only database 0: %d keys in other databases stay on %s.", rest, im.source)
	case im.session.Names.OnTerminal:
		im.session.Logf("Covered all keys of %s.", im.source)
	}
	return nil
}

func (im importer) run() error {
	cursor := "0"
	for {
		page, err := im.source.do("SCAN", cursor, "COUNT", "1000")
		if err != nil {
			return err
		}
		for _, key := range page.At(1).Texts() {
			if err := im.importKey(key); err != nil {
				return err
			}
		}
		cursor = page.At(0).Text
		if cursor == "0" {
			return nil
		}
	}
}

func (im importer) importKey(key string) error {
	var flags []string
	if im.options.Copy {
		flags = append(flags, "COPY")
	}
	if im.options.Replace {
		flags = append(flags, "REPLACE")
	}

	owner := im.owners(hashslot.Slot([]byte(key)))[0]
	m := mover{cluster: im.cluster, source: im.source, target: owner}
	m.progress("Migrating %s to %s: ", key, owner)
	err := m.migrate([]string{key}, flags...)
	if reply := refusal(err); reply != "" {
		return failf("Source %s replied with error:\n%s", im.source, reply)
	}
	if err != nil {
		return err
	}
	im.say(good, "OK")
	return nil
}
