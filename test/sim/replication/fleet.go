package replication

import (
	"fmt"
	"slices"

	"sigrun/internal/repl"
	"sigrun/test/sim"
)

// Fleet is the servers of one run.
type Fleet struct {
	oracle
	// StaleConfigs keeps a change of role out of the config file, until Server.RewriteConfig.
	StaleConfigs bool
	// Refusals makes a machine refuse the commands of a handshake that have a word, such as FAILOVER.
	Refusals map[*Machine]string

	machines []*Machine
	links    map[*sim.Conn]*link
	loads    int // full syncs that were completed
	// tamper, unless nil, changes each action before it is carried out. Controls set it.
	tamper func(s *Server, a repl.Action) repl.Action
}

// NewFleet returns a fleet without machines.
func NewFleet(w *sim.World) *Fleet {
	return &Fleet{
		oracle: oracle{w: w, parents: []WriteID{0}, seen: map[repl.Position]dataset{}, reached: map[string]int{}},
		links:  map[*sim.Conn]*link{},
	}
}

// Machine is what outlives a server's process. Every port of its host leads to that process.
type Machine struct {
	*sim.Host
	Addr      repl.Addr
	Settings  repl.Settings
	ReplicaOf *repl.Addr // in the config file
	UseAOF    bool
	Server    *Server // the last process; nil before Boot
	// Sentinels is nil in a fleet without any.
	Sentinels Sentinels

	fleet       *Fleet
	loadInPlace bool // a full sync drops the old data first
}

// Sentinels is the part of a server that serves Sentinels.
type Sentinels interface {
	// Accept takes a connection that does not come from another server.
	Accept(c *sim.Conn)
	// Subscribers counts those of the hello channel.
	Subscribers() int
}

// Add returns a new machine with an empty disk and no process.
func (f *Fleet) Add(addr repl.Addr, settings repl.Settings) *Machine {
	m := &Machine{Host: sim.NewHost(f.w, addr.Host), Addr: addr, Settings: settings, fleet: f}
	f.machines = append(f.machines, m)
	return m
}

// at returns the machine at an address, or nil.
func (f *Fleet) at(addr repl.Addr) *Machine {
	i := slices.IndexFunc(f.machines, func(m *Machine) bool { return m.Name == addr.Host })
	if i < 0 {
		return nil
	}
	return f.machines[i]
}

func (f *Fleet) newID() string { return fmt.Sprintf("%040x", f.w.Rand.Uint64()) }
