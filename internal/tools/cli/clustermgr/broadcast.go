package clustermgr

import (
	"cmp"
	"errors"
	"strconv"
	"strings"
)

// call runs a command on the nodes and prints their replies. Like valkey-cli, it succeeds even if some refuse.
func call(c *cluster, args []string) error {
	if err := c.load(args[0]); err != nil {
		return err
	}
	command := args[1:]
	c.write(step, ">>> Calling")
	c.say(plain, " %s", strings.Join(command, " "))

	for _, n := range c.nodes {
		excluded := c.options.OnlyPrimaries
		if n.isPrimary() {
			excluded = c.options.OnlyReplicas
		}
		if excluded {
			continue
		}
		reply, err := n.do(command...)
		if lost := err != nil && reply.Err == nil; lost {
			c.say(plain, "%s: Failed!", n)
		} else {
			c.say(plain, "%s: %s", n, c.session.Format.AppendRaw(nil, reply))
		}
	}
	return nil
}

// setTimeout sets cluster-node-timeout on all nodes and saves it. Like valkey-cli, it succeeds even if some refuse.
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
