package clustermgr

import (
	"errors"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/tools/cli/session"
)

func importKeys(c *cluster, args []string) error {
	member, errMember := nodeAt(args[0])
	source, errSource := nodeAt(c.options.From)
	switch {
	case errMember != nil:
		return errMember
	case c.options.From == "":
		return errors.New("[ERR] Option '--cluster-from' is required for subcommand 'import'.")
	case errSource != nil:
		return errors.New("[ERR] Invalid --cluster-from host. You need to pass a valid address (ie. 120.0.0.1:7000).")
	}
	c.say(step, ">>> Importing data from %s to cluster %s", source, member)
	if err := c.load(args[0]); err != nil {
		return err
	}
	if inspect(c, c.nodes) > 0 {
		return session.ErrReported
	}
	e := c.endpoint(source)
	e.User, e.Password = c.options.FromUser, c.options.FromPassword
	if clustered, err := c.login(source, e); err != nil {
		return err
	} else if clustered {
		return failf("[ERR] The source node should not be a cluster node.")
	}
	keyspace, err := source.info("INFO", "keyspace")
	if err != nil {
		return err
	}
	count := keyspace.Databases()[0]
	c.say(warning, "*** Importing %d keys from DB 0", count)
	if rest := keyspace.Keys() - count; rest > 0 {
		c.session.Logf("Warning: %d keys in other databases stay on %s.", rest, source)
	}
	return importFrom(c, source)
}

func importFrom(c *cluster, source *node) error {
	var flags []string
	if c.options.Copy {
		flags = append(flags, "COPY")
	}
	if c.options.Replace {
		flags = append(flags, "REPLACE")
	}
	for cursor := "0"; ; {
		page, err := source.do("SCAN", cursor, "COUNT", "1000")
		if err != nil {
			return err
		}
		for _, key := range page.At(1).Texts() {
			m := &mover{cluster: c, source: source, target: c.owners(hashslot.Slot([]byte(key)))[0]}
			m.progress("Migrating %s to %s: ", key, m.target)
			if err := m.migrate([]string{key}, flags...); refusal(err) != "" {
				return failf("Source %s replied with error:\n%s", source, refusal(err))
			} else if err != nil {
				return err
			}
			c.say(good, "OK")
		}
		cursor = page.At(0).Text
		if cursor == "0" {
			return nil
		}
	}
}
