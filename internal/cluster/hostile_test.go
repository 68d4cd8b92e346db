package cluster

import (
	"bytes"
	"encoding/binary"
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/cluster/nodesconf"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/cluster/wire"
	"sigrun/internal/testkit"
)

var packets = flag.Int("packets", defaultPackets(), "how many packets TestHostilePackets sends")

func defaultPackets() int {
	if testkit.Exhaustive() {
		return 10_000_000
	}
	return testkit.Cases(30_000, 100_000)
}

// source makes random input about a few nodes and slots, so that it often collides.
type source struct{ *rng.Source }

const members = 5 // nodes 0 to members-1 are in the table at the start

func idOf(i int) string { return strings.Repeat(string(rune('a'+i)), wire.IDLength) }

func (s source) intn(n int) int { return int(s.Uint64n(uint64(n))) }
func (s source) id() string     { return idOf(s.intn(members + 1)) }
func (s source) idOrNone() string {
	return []string{"", s.id()}[s.intn(2)]
}
func (s source) slots() slotSet { return &topology.SlotSet{byte(s.sparse(3))} }

// sparse returns bits of which one in 2^n is set.
func (s source) sparse(n int) uint64 {
	bits := ^uint64(0)
	for range n {
		bits &= s.Uint64()
	}
	return bits
}

func (s source) packet(sender string, epoch uint64) *wire.Packet {
	at := wire.Endpoint{IP: "10.0.0.1", BusPort: uint16(s.intn(20) / 19)}
	p := &wire.Packet{
		Type:    wire.Type(s.intn(int(wire.Module))),
		Failing: s.id(),
		Claim:   wire.Claim{ID: s.id(), Epoch: s.Uint64n(epoch + 2), Slots: s.slots()},
		Header: wire.Header{
			Sender:       sender,
			Primary:      s.idOrNone(),
			Endpoint:     at,
			CurrentEpoch: epoch,
			ConfigEpoch:  s.Uint64n(epoch + 2),
			Offset:       int64(s.intn(2)),
			Slots:        s.slots(),
			Flags:        wire.Flags(s.Uint64()),
			Marks:        wire.Marks(s.Uint64()) | wire.Extended,
		},
	}
	if p.Type.Heartbeat() {
		p.Gossip = []wire.Gossip{
			{ID: s.id(), Endpoint: at, PongReceived: uint32(s.Uint64()), Flags: wire.Flags(s.sparse(2))},
		}
		p.Extensions.ShardID = s.idOrNone()
		p.Extensions.Labels.Hostname = string(rune(0x80 + s.intn(64))) // some of these are spaces in Unicode
		if s.intn(30) == 0 {
			p.Extensions.Bans = []wire.Ban{{ID: s.id(), Seconds: s.Uint64() >> s.intn(64)}}
		}
	}
	return p
}

// damage changes bytes, mostly outside of the slots, and sometimes the length.
func (s source) damage(b []byte) []byte {
	const slotsFrom, slotsTo = 80, 2128
	for range s.intn(6) {
		b[(slotsTo+s.intn(len(b)-slotsTo+slotsFrom))%len(b)] = byte(s.Uint64())
	}
	if s.intn(8) == 0 {
		b = b[:wire.PrefixLength+s.intn(len(b)-wire.PrefixLength)]
		binary.BigEndian.PutUint32(b[4:], uint32(len(b)))
	}
	return b
}

// machine starts from a file that contradicts itself in random ways.
func (s source) machine() *Machine {
	f := &nodesconf.File{}
	for i := range members + 1 {
		f.Nodes = append(f.Nodes, nodesconf.Node{
			ID:      idOf(i % members),
			ShardID: s.idOrNone(),
			Primary: s.idOrNone(),
			Epoch:   s.Uint64n(3),
			Flags:   wire.Flags(s.intn(int(wire.Myself))),
			Slots:   s.slots(),
			Address: topology.Address{IP: "10.0.0.1"},
			Open:    []nodesconf.OpenSlot{{Slot: s.intn(8), Importing: s.intn(2) == 0, Peer: s.id()}},
		})
	}
	f.Nodes[0].Flags |= wire.Myself
	settings := Settings{
		NodeTimeout:      time.Second,
		ManualTimeout:    time.Second,
		ReplicaMigration: true,
		EmptyFailover:    true,
	}
	m := New(f, settings, func() string { return fmt.Sprintf("%040x", s.Uint64()) }, s.Source)
	m.Start(s.intn(2) == 0)
	m.Actions()
	return m
}

// attack sends damaged packets of all kinds, and reports whether they change anything. A sound
// MEET is left out: that is how a node joins.
func attack(sender string, count int) (changed bool, parsed int) {
	s := source{rng.New(1)}
	m := s.machine()
	revisions, file := m.Revisions(), m.File().Format()
	var b []byte
	for range count {
		b = s.damage(wire.Append(b[:0], s.packet(sender, 9)))
		if p, err := wire.Parse(b); err == nil && p.Type != wire.Meet {
			parsed++
			m.Receive(m.Accept("10.6.6.6", "10.0.0.2"), p)
			if len(m.Actions()) > 1 || m.Revisions() != revisions {
				return true, parsed
			}
		}
	}
	return !bytes.Equal(file, m.File().Format()), parsed
}

func TestHostilePackets(t *testing.T) {
	changed, parsed := attack(idOf(20), *packets)
	t.Logf("%d of %d packets were sound enough to reach the machine", parsed, *packets)
	if changed || parsed == 0 {
		t.Errorf("unknown sender: state changed = %v after %d packets, want false and > 0", changed, parsed)
	}
	if changed, _ := attack(idOf(1), 100); !changed {
		t.Error("control: the same packets from a member changed nothing, want a change")
	}
}

// TestConfusedMembers lets members and operators say anything. The table must stay consistent.
func TestConfusedMembers(t *testing.T) {
	for seed := range uint64(*packets / 2000) {
		s := source{rng.New(seed)}
		m := s.machine()
		for step := range 300 {
			m.Verify()
			m.At(time.Duration(step)*TickPeriod/4, 0)
			s.confuse(m)
			for _, a := range m.Actions() {
				if dial, ok := a.(Dial); ok {
					m.Connected(dial.Link)
				}
			}
		}
		m.View()
		_, err := nodesconf.Parse(string(m.File().Format()), false)
		testkit.NoError(t, err)
	}
}

func (s source) confuse(m *Machine) {
	a := &m.Admin
	commands := []func(){
		func() { _ = a.Failover(FailoverMode(s.intn(3))) },
		func() { _ = a.Replicate(s.id(), false) },
		func() { _ = a.SetSlot(SlotChange{Slot: s.intn(8), Action: SlotAction(s.intn(4)), Node: s.id()}) },
		func() { _ = a.Forget(s.id()) },
		func() { a.Reserve(s.id(), s.slots()) },
		func() { a.Claim(s.slots()) },
		func() { a.EndMigration(s.slots()) },
		func() { a.Grant(s.id(), s.slots()) },
		func() { a.DeleteSlots(s.slots()) },
		func() { a.Detach() },
		func() {
			m.Observe(Replication{Following: m.Role().Primary, HasHistory: true, LinkUp: true, WritesHeld: true})
		},
	}
	link, sender := m.Accept("10.0.0.1", "10.0.0.1"), s.id()
	links := m.Links()
	switch choice := s.intn(8); {
	case choice == 0:
		commands[s.intn(len(commands))]()
	case choice == 1:
		m.Tick()
	case choice < 6 && len(links) > 0:
		l := links[s.intn(len(links))]
		link = l.Link
		if choice > 2 && link.Trusted() {
			sender = l.Node
		}
	}
	if p, err := wire.Parse(wire.Append(nil, s.packet(sender, m.c.currentEpoch))); err == nil {
		m.Receive(link, p)
	}
}

func TestVerifyNoticesDamage(t *testing.T) {
	for name, damage := range map[string]func(c *core){
		"two owners": func(c *core) {
			for _, id := range []string{idOf(7), idOf(8)} {
				c.add(id, wire.Primary).setSlots(&topology.SlotSet{1})
			}
		},
		"an epoch that is not saved": func(c *core) { c.currentEpoch++ },
		"an epoch that goes back": func(c *core) {
			c.lastVoteEpoch = 0
			c.saveBeforeSending()
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := source{rng.New(1)}.machine()
			m.c.raiseCurrentEpoch(9)
			m.c.lastVoteEpoch = 9
			m.Verify()
			damage(&m.c)
			defer func() {
				if recover() == nil {
					t.Error("Verify did not panic on a corrupted state")
				}
			}()
			m.Verify()
		})
	}
}
