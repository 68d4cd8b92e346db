package clustermgr

import (
	"cmp"
	"errors"
	"strconv"
	"strings"
)

func call(c *cluster, args []string) error {
	if err := c.load(args[0]); err != nil {
		return err
	}
	c.write(step, ">>> Calling")
	c.say(plain, " %s", strings.Join(args[1:], " "))
	for _, n := range c.nodes {
		if c.options.OnlyPrimaries && !n.isPrimary() || c.options.OnlyReplicas && n.isPrimary() {
			continue
		}
		if r, err := n.do(args[1:]...); err != nil && r.Err == nil {
			c.say(plain, "%s: Failed!", n)
		} else {
			c.say(plain, "%s: %s", n, c.session.Format.AppendRaw(nil, r))
		}
	}
	return nil
}

func setTimeout(c *cluster, args []string) error {
	if milliseconds, _ := strconv.Atoi(args[1]); milliseconds < 100 {
		return errors.New("Setting a node timeout of less than 100 milliseconds is a bad idea.")
	}
	if err := c.load(args[0]); err != nil {
		return err
	}
	c.say(step, ">>> Reconfiguring node timeout in every cluster node...")
	failed := 0
	for _, n := range c.nodes {
		_, err := n.do("CONFIG", "SET", "cluster-node-timeout", args[1])
		if err == nil {
			_, err = n.do("CONFIG", "REWRITE")
		}
		if err == nil {
			c.say(warning, "*** New timeout set for %s", n)
		} else {
			failed++
			c.say(bad, "ERR setting node-timeout for %s: %s", n, cmp.Or(refusal(err), err.Error()))
		}
	}
	c.say(step, ">>> New node timeout set. %d OK, %d ERR.", len(c.nodes)-failed, failed)
	return nil
}
