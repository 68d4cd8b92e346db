package clustermgr

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/tools/shared/syntax"
)

// call runs a command on the nodes and prints their replies. It fails if a node does not answer. As elsewhere in
// the cli, an error reply is a failure only with -e.
func call(c *cluster, args []string) error {
	if err := c.load(args[0]); err != nil {
		return err
	}
	command := args[1:]
	c.write(step, ">>> Calling")
	c.say(plain, " %s", strings.Join(command, " "))

	isSelected := func(n *node) bool {
		if n.isPrimary() {
			return !c.options.OnlyReplicas
		}
		return !c.options.OnlyPrimaries
	}
	missed := filter(c.down, isSelected)
	for _, n := range filter(c.nodes, isSelected) {
		reply, err := n.do(command...)
		lost := err != nil && reply.Err == nil
		if lost {
			c.say(plain, "%s: Failed!", n)
		} else {
			c.say(plain, "%s: %s", n, c.session.Format.AppendRaw(nil, reply))
		}
		unanswered := lost && !syntax.Is(command, "shutdown") // SHUTDOWN never replies
		if unanswered || reply.Err != nil && c.session.FailOnError {
			missed = append(missed, n)
		}
	}
	return requireAll(missed)
}

// requireAll returns an error that names the nodes that a command has missed, if there are any.
func requireAll(missed []*node) error {
	if len(missed) == 0 {
		return nil
	}
	return fmt.Errorf("[ERR] The command did not succeed on %d node(s): %s.", len(missed), list(missed))
}

// setTimeout sets cluster-node-timeout on all nodes and saves it. It fails in the same cases as call.
func setTimeout(c *cluster, args []string) error {
	if milliseconds, _ := strconv.Atoi(args[1]); milliseconds < 100 {
		return errors.New("Setting a node timeout of less than 100 milliseconds is a bad idea.")
	}
	if err := c.load(args[0]); err != nil {
		return err
	}

	c.say(step, ">>> Reconfiguring node timeout in every cluster node...")
	failed, missed := 0, slices.Clone(c.down)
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
			if refusal(err) == "" || c.session.FailOnError {
				missed = append(missed, n)
			}
		}
	}
	c.say(step, ">>> New node timeout set. %d OK, %d ERR.", len(c.nodes)-failed, failed)
	return requireAll(missed)
}
