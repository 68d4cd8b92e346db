package server

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"

	"sigrun/internal/cluster"
	"sigrun/internal/cluster/bus"
	"sigrun/internal/cluster/fanout"
	"sigrun/internal/cluster/migratecmd"
	"sigrun/internal/cluster/slots"
	"sigrun/internal/cluster/wire"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/notify/pubsub"
)

var errBusPort = errors.New("Valkey port number too high. Cluster communication port is 10,000 port numbers higher " +
	"than your Valkey port. " +
	"Your Valkey port number must be 55535 or less.")

// openCluster reads nodes.conf and listens on the bus, if cluster-enabled is set.
func (s *Server) openCluster() (err error) {
	if s.opt.looksLikeCluster() {
		s.openSharding()
	}
	if !s.opt.inCluster() {
		return nil
	}
	port := bus.Port(s.opt.Config)
	if port > math.MaxUint16 {
		return errBusPort
	}
	s.slots.Service = slots.New(slots.Options{
		Background: s.engine.NewBackground(), Config: s.opt.Config, Logf: s.opt.Logf, Feed: s.feed,
		State: s.engine.State, Durability: &s.engine.Durability, Dirty: &s.engine.Dirty, Table: s.table, Host: s.host,
		Persist: s.persist, Replication: s.repl, Dialer: s.creds.replicationDialer(),
	})
	o := s.fanoutOptions()
	o.Dialer, o.Router, o.Definitions = s.creds.replicationDialer(), s.slots.Router, s.persist.Modules.Commands
	o.Reachable = func(id string) bool { return s.cluster.Reachable(id) }
	s.slots.fanout = fanout.New(o)
	s.cluster, err = bus.Open(bus.Options{
		Background: s.engine.NewBackground(), Config: s.opt.Config, Clock: s.opt.Clock, Logf: s.opt.Logf,
		ClientLog: s.engine.ClientLog, State: s.engine.State, Durability: &s.engine.Durability, Keyspace: s.ks,
		Hub: s.engine.Sessions.Hub,
		Net: s.net, Replication: s.repl, Keys: s.slots, FS: s.opt.FS,
		Dialer: s.creds.dialer(config.TLSCluster), AcceptTLS: s.creds.acceptingNodes, Fatal: s.fail,
	})
	if err != nil {
		return err
	}
	s.slots.Attach(s.cluster)
	s.repl.OnOpenSlots(s.cluster.InheritOpenSlots)
	s.engine.SetCluster(busCluster{s.slots.Service, s.cluster})
	sockets, err := listenOnAll(s.opt, int64(port), net.Listen)
	if err != nil {
		return fmt.Errorf("Failed listening on port %d (cluster), aborting.", port)
	}
	return s.cluster.Prepare(sockets)
}

// wrapFanout wraps the handlers of commands that span the cluster, so that they ask the other nodes too.
func wrapFanout(s *core, handlers map[string]command.Handler) {
	if !s.opt.Config.Bool(config.ClusterEnabled) {
		return
	}
	for name, rule := range s.modules.gather {
		local := handlers[name]
		handlers[name] = func(c *command.Ctx) error { return s.slots.fanout.Run(c, rule, local) }
	}
	runQueue := handlers["exec"]
	handlers["exec"] = func(c *command.Ctx) error { return s.slots.fanout.Exec(c, runQueue) }
}

// CheckNodeID implements replcmd.Server.
func (s *Server) CheckNodeID(id string) error {
	if !wire.ValidID(id) {
		return cluster.UnknownNode(id)
	}
	return nil
}

// Cluster returns the cluster bus service. It is nil without cluster-enabled, and in a quorum group.
func (s *Server) Cluster() *bus.Service { return s.cluster }

// Slots returns the service that routes and migrates hash slots, or nil if the server has no cluster bus.
func (s *Server) Slots() *slots.Service { return s.slots.Service }

// migrateOptions prepares the command MIGRATE. As in Valkey, it obeys tls-cluster even outside of a cluster.
func (s *Server) migrateOptions(outgoing *migratecmd.Outgoing) migratecmd.Options {
	s.migrations.Dialer.TLS = s.creds.dialer(config.TLSCluster).TLS // bind-source-addr does not apply
	o := migratecmd.Options{
		Pool: &s.migrations, Outgoing: outgoing, Logf: s.opt.Logf,
	}
	o.Confirm = func(c *command.Ctx) (func(context.Context) bool, error) { return s.group.Confirm(c) }
	switch {
	case s.opt.inCluster():
		o.HoldWrites = func(slot int) func() { return s.slots.Router.HoldWrites(slot) }
	case s.opt.Config.Bool(config.ClusterEnabled):
		o.HoldWrites = func(slot int) func() { return s.sharding.HoldWrites(slot) }
	}
	return o
}

// closeLinks ends the connections to other servers.
func (s *Server) closeLinks() {
	if s.cluster != nil {
		s.slots.fanout.Close()
		s.slots.Close()
		s.cluster.Close()
	}
	if s.sharding != nil {
		s.sharding.Close()
	}
	s.repl.Close()
}

// configureLinks applies changed settings to the replication and cluster services.
func (s *Server) configureLinks(w *exec.World) {
	s.repl.Configure(w)
	if s.cluster != nil {
		s.cluster.Configure(w)
		s.slots.Configure()
	}
	if s.slots.fanout != nil {
		s.slots.fanout.Configure(w)
	}
}

func (s *Server) fanoutOptions() fanout.Options {
	return fanout.Options{
		Background: s.engine.NewBackground(), Config: s.opt.Config, Logf: s.opt.Logf,
		Rules: s.modules.gather, ActForCommand: s.modules.actForCommand,
	}
}

// busCluster implements exec.Cluster for a node with a cluster bus.
type busCluster struct {
	*slots.Service
	pubsub.Forwarder
}
