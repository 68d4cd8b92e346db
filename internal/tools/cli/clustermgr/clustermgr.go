// Package clustermgr is "sigrun cli --cluster". It creates, checks, repairs and reshapes a cluster
// through ordinary commands, so the nodes may be Sigrun, Valkey or Redis.
//
// It keeps no state between runs. Each subcommand asks one node for the members, and then asks
// each member what it owns. Scripts read the output, so the texts are those of valkey-cli 9.1.
package clustermgr

import (
	"bufio"
	"errors"
	"math"
	"strings"

	"sigrun/internal/tools/cli/session"
)

// subcommand takes from least to most arguments.
type subcommand struct {
	least, most int
	run         func(c *cluster, args []string) error
}

func subcommands() map[string]subcommand {
	const many = math.MaxInt
	return map[string]subcommand{
		"create":      {1, many, create},
		"check":       {1, many, loaded(check)},
		"info":        {1, many, loaded(info)},
		"fix":         {1, many, loaded(fix)},
		"reshard":     {1, many, loaded(reshard)},
		"rebalance":   {1, many, loaded(rebalance)},
		"add-node":    {2, 2, addNode},
		"del-node":    {2, 2, deleteNode},
		"call":        {2, many, call},
		"set-timeout": {2, 2, setTimeout},
		"import":      {1, 1, importKeys},
		"backup":      {2, 2, backup},
		"help":        {0, many, help},
	}
}

// loaded adapts a subcommand whose only arguments are "host:port" or "host port".
func loaded(run func(*cluster) error) func(*cluster, []string) error {
	return func(c *cluster, args []string) error {
		if len(args) > 2 {
			return errAddress
		}
		if err := c.load(strings.Join(args, ":")); err != nil {
			return err
		}
		return run(c)
	}
}

// Run runs a subcommand. s gives the login for all nodes and the output streams, and the answers
// to questions come from in. An error is a line for standard error, or [session.ErrReported].
func Run(s *session.Session, in *bufio.Reader, o Options, name string, args []string) error {
	sub, known := subcommands()[name]
	switch {
	case !known:
		return errors.New("Unknown --cluster subcommand")
	case len(args) < sub.least || len(args) > sub.most:
		return errors.New("[ERR] Wrong number of arguments for specified --cluster sub command")
	case o.Pipeline < 1: // every slot would seem empty
		return errors.New("[ERR] --cluster-pipeline must be at least 1")
	}

	c := &cluster{console: console{s, in}, options: o}
	defer c.close()
	err := sub.run(c, args)
	if _, ok := errors.AsType[failure](err); ok {
		c.say(bad, "%v", err)
		return session.ErrReported
	}
	return err
}
