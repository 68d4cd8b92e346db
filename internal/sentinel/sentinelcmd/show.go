package sentinelcmd

import (
	"slices"
	"strconv"

	"sigrun/internal/sentinel"
)

func (c call) writeStrings(words ...string) {
	for _, word := range words {
		c.w.BulkString(word)
	}
}

func (c call) writeArray(words ...string) {
	c.w.Array(len(words))
	c.writeStrings(words...)
}

func (c call) writeFields(f sentinel.Fields) {
	c.w.Map(len(f) / 2)
	c.writeStrings(f...)
}

func (c call) writeInstances(all []sentinel.Fields) error {
	c.w.Array(len(all))
	for _, f := range all {
		c.writeFields(f)
	}
	return nil
}

// ROLE

func role(c call) error {
	c.w.Array(2)
	c.writeStrings("sentinel")
	c.w.Array(len(c.node.Groups()))
	for _, g := range c.node.Groups() {
		c.writeStrings(g.Name())
	}
	return nil
}

// SENTINEL MYID

func myID(c call) error {
	c.writeStrings(c.node.ID())
	return nil
}

// SENTINEL GET-PRIMARY-ADDR-BY-NAME name

func primaryAddr(c call) error {
	if g := c.node.Group(c.args[0]); g != nil {
		at, _ := g.Primary()
		c.writeArray(at.Host, strconv.Itoa(at.Port))
	} else {
		c.w.NullArray()
	}
	return nil
}

// SENTINEL PRIMARIES

func primaries(c call) error {
	c.w.Array(len(c.node.Groups()))
	for _, g := range c.node.Groups() {
		c.writeFields(g.View().Primary())
	}
	return nil
}

// SENTINEL PRIMARY | REPLICAS | SENTINELS name

func primary(c call, g *sentinel.Group) error {
	c.writeFields(g.View().Primary())
	return nil
}

func replicas(c call, g *sentinel.Group) error { return c.writeInstances(g.View().Replicas()) }

func peers(c call, g *sentinel.Group) error { return c.writeInstances(g.View().Peers()) }

// SENTINEL CKQUORUM name

func checkQuorum(c call, g *sentinel.Group) error {
	status, err := g.View().CheckQuorum()
	if err == nil {
		c.w.SimpleString(status)
	}
	return err
}

// SENTINEL INFO-CACHE name [name ...]

func infoCache(c call) error {
	unwanted := func(g *sentinel.Group) bool { return !slices.Contains(c.args, g.Name()) }
	groups := slices.DeleteFunc(slices.Clone(c.node.Groups()), unwanted)
	c.w.Array(2 * len(groups))
	for _, g := range groups {
		cache := g.View().InfoCache()
		c.writeStrings(g.Name())
		c.w.Array(len(cache))
		for _, info := range cache {
			c.w.Array(2)
			c.w.Int(info.Age)
			if info.Text == "" {
				c.w.Null()
			} else {
				c.writeStrings(info.Text)
			}
		}
	}
	return nil
}

// SENTINEL PENDING-SCRIPTS

func pendingScripts(c call) error {
	jobs, now := c.daemon.Scripts()
	c.w.Array(len(jobs))
	for _, j := range jobs {
		flags, timeName, span := "scheduled", "run-delay", max(j.Start-now, 0)
		if j.Running {
			flags, timeName, span = "running", "run-time", now-j.Start
		}
		c.w.Map(5)
		c.writeStrings("argv")
		c.writeArray(j.Argv...)
		c.writeStrings("flags", flags)
		c.writeStrings("pid", strconv.Itoa(j.PID))
		c.writeStrings(timeName, strconv.FormatInt(span.Milliseconds(), 10))
		c.writeStrings("retry-num", strconv.Itoa(j.Tries))
	}
	return nil
}
