package soak

import (
	"slices"
	"strings"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
)

const (
	clients  = 8
	pipeline = 16 // operations
)

// client is the only one that uses its keys, so it knows what each must hold.
type client struct {
	*soak
	values           []value
	chance           *rng.Source
	primary, replica *testkit.Client

	commands [][]string    // the next pipeline to send
	expected map[int]value // by the index of a read in commands
}

func (c *client) queueRead(v value) {
	c.operations.Add(1)
	c.expected[len(c.commands)] = v
	c.commands = append(c.commands, v.read())
}

func (c *client) queueWrite(commands ...[]string) {
	c.operations.Add(1)
	for _, command := range commands {
		for _, arg := range command[2:] {
			c.written.Add(int64(len(arg)))
		}
	}
	c.commands = append(c.commands, commands...)
}

// flush sends the pipeline, and checks its replies.
func (c *client) flush(conn *testkit.Client) {
	sent := time.Now().UnixMilli()
	replies := conn.Pipeline(c.commands...)
	answered := time.Now().UnixMilli()
	for i, reply := range replies {
		v, isRead := c.expected[i]
		switch {
		case reply.IsError() && strings.HasPrefix(reply.Text, "OOM"):
			c.complain(&c.refused, "%s: %s", c.commands[i][:2], reply.Text)
		case reply.IsError():
			c.complain(&c.errors, "%s: %s", c.commands[i][:2], reply.Text)
		case isRead && !v.allows(reply, sent, answered):
			c.complain(&c.wrong, "at %d, %s has %.200q for %+v", sent, conn.Conn().RemoteAddr(), reply.Raw, v)
		case isRead:
			c.checked.Add(1)
		}
	}
	c.commands = c.commands[:0]
	clear(c.expected)
}

// forAll queues an operation for each key, and sends them to conn.
func (c *client) forAll(conn *testkit.Client, queue func(value)) {
	for batch := range slices.Chunk(c.values, pipeline) {
		for _, v := range batch {
			queue(v)
		}
		c.flush(conn)
	}
}

func (c *client) fill() { c.forAll(c.primary, func(v value) { c.queueWrite(v.write()...) }) }

// pick gives half of the operations to a fiftieth of the keys.
func (c *client) pick() *value {
	n := len(c.values)
	if c.chance.Uint64n(2) == 0 {
		n = n/50 + 1
	}
	return &c.values[c.chance.Uint64n(uint64(n))]
}

// work keeps to its share of the rate until the end. It does not make up for lost time.
func (c *client) work(end time.Time) {
	const replicaEvery = 100 // pipelines
	pace := time.NewTicker(max(1, time.Second*clients*pipeline/time.Duration(c.rate)))
	defer pace.Stop()
	for n := 1; time.Now().Before(end); n++ {
		for range pipeline {
			c.queueAny(c.pick(), end)
		}
		c.flush(c.primary)
		if n%replicaEvery == 0 && c.replicaIsUp.Load() {
			c.readReplica()
		}
		<-pace.C
	}
}

func (c *client) queueAny(v *value, end time.Time) {
	const mostAdded = 4
	switch percent := c.chance.Uint64n(100); {
	case percent < 50:
		c.queueRead(*v)
	case percent < 51:
		v.exists = false
		c.queueWrite([]string{"DEL", v.name()})
	case percent < 58 && v.exists && v.deadline == 0 && v.added < mostAdded:
		count, _, _ := v.shape()
		v.added++
		c.queueWrite(v.add(count))
	default:
		*v = value{key: v.key, version: v.version + 1, exists: true}
		if percent >= 96 { // most live long enough to go cold, and none outlives the run
			life := time.Duration(c.chance.Uint64n(uint64(c.duration / 4)))
			v.deadline = min(time.Now().Add(life).UnixMilli(), end.UnixMilli())
		}
		c.queueWrite(v.write()...)
	}
}

// readReplica first waits until the replica has this client's writes. That also keeps it from falling far behind.
func (c *client) readReplica() {
	c.primary.MustDo("WAIT", "1", "0")
	for range pipeline {
		c.queueRead(*c.pick())
	}
	c.flush(c.replica)
}
