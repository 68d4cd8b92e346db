// Package fanout runs commands on all primaries of a cluster, by the rules of package gather.
//
// The pattern is scatter-gather. The node that gets a query sends it to the primary of each shard,
// computes its own part meanwhile, and merges the parts. Valkey Cluster has no such protocol, so all
// primaries must run Sigrun. The nodes answer at different instants, and slots may move in between. So
// each part says which slots it covers, and the query is repeated until they add up.
//
//	links.go        connections to the other nodes
//	round.go        asking each node once, while the client is blocked and its loop is free
//	query.go        repeating rounds until their parts hold each key exactly once
//	transaction.go  queries between MULTI and EXEC
//	change.go       changes for all primaries, also for those that join later
//	ask.go          questions of background work
//
// A node is an ordinary client of the other nodes. It logs in as a replica would, and then sends Options.ActForCommand
// with the name of its own client's user. From then on the connection has that user's permissions, and its commands are
// not fanned out again. A node closes such connections whenever its ACL users change, so no connection outlives the
// credentials that it logged in with.
package fanout

import (
	"context"
	"net"
	"sync"
	"time"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster/route"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/command"
	"sigrun/internal/command/gather"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/peer"
	"sigrun/internal/sys/logs"
)

// Options are what a Service needs.
type Options struct {
	Background *exec.Background
	Config     *config.Store
	Logf       logs.Func

	Dialer peer.Dialer // connects to the other primaries
	Router *route.Router
	// Reachable reports whether the cluster bus takes a node to be alive.
	Reachable func(id string) bool
	// Definitions returns the commands, in RESP, that a new primary needs to answer queries.
	// The caller holds a worker lock.
	Definitions func() []byte
	// Rules has the rule of each command, by its name in lower case.
	Rules map[string]gather.Rule
	// ActForCommand is the name of the command whose handler is [ActFor].
	ActForCommand string
	// Groups, unless nil, takes the place of Dialer in a cluster of quorum groups.
	Groups Groups
}

// Groups is a cluster whose primaries are the leaders of quorum groups. Connections between them need no login, and a
// new shard receives the index definitions with its first keys.
type Groups interface {
	// Dial connects to the leader of the shard that has a member at host:port. The socket closes with ctx.
	Dial(ctx context.Context, addr string) (net.Conn, error)
	// AwaitCommit returns nil once all commands that have begun here are committed. The caller holds no worker lock.
	AwaitCommit(ctx context.Context) error
}

// Service fans one server's commands out to the other nodes, and merges their replies.
type Service struct {
	Options
	view     *topology.View // changes with all partitions locked
	links    links
	password string // requirepass; changes with all partitions locked
	// running is the transaction whose EXEC is under way, if it has queries. It has locked all partitions.
	running *transaction

	ctx     context.Context // cancelled by Close
	cancel  context.CancelFunc
	closeMu sync.Mutex // makes Close wait for a timer that is using Background
}

// New returns a service that needs SetView before its first command.
func New(o Options) *Service {
	s := &Service{Options: o}
	s.password = o.Config.String(config.RequirePass)
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.links = links{
		ctx:           s.ctx,
		dial:          o.Dialer.Open,
		config:        o.Config,
		actForCommand: o.ActForCommand,
		pools:         map[destination]*pool{},
	}
	if o.Groups != nil {
		s.links.dial, s.links.trusted = o.Groups.Dial, true
	}
	return s
}

// awaitCommit waits until this node's quorum group, if any, has committed the commands begun so far. This keeps a
// change from reaching other nodes while it can still be lost.
func (s *Service) awaitCommit(ctx context.Context) error {
	if s.Groups == nil {
		return nil
	}
	return s.Groups.AwaitCommit(ctx)
}

// Close ends all connections. The caller holds no worker lock.
func (s *Service) Close() {
	s.closeMu.Lock()
	defer s.closeMu.Unlock()
	s.cancel()
}

// Configure closes the connections from other nodes if requirepass has changed.
func (s *Service) Configure(w *exec.World) {
	if password := s.Config.String(config.RequirePass); password != s.password {
		s.password = password
		w.ACLChanged()
	}
}

// timeout returns how long to wait for other nodes, which is cluster-node-timeout.
func (s *Service) timeout() time.Duration {
	return time.Duration(s.Config.Int(config.ClusterNodeTimeout)) * time.Millisecond
}

// Run runs a command across the cluster as rule prescribes. local is the command's single-server handler.
func (s *Service) Run(c *command.Ctx, rule gather.Rule, local command.Handler) error {
	if rule.Part == nil {
		rule.Part = local
	}
	if r := roundOf(c); r != nil {
		return r.resume(c)
	}

	from := exec.SessionOf(c)
	isChange, fromNode := rule.Merge == nil, from.Is(nodes)
	switch {
	case from.Is(replays):
		return local(c)
	case fromNode && isChange:
		return local(c)
	case fromNode:
		return s.writePart(c, rule.Part)
	case s.lacksDefinitions():
		return errNoSlots
	case isChange:
		return s.change(c, rule)
	case s.hasAllKeys(), rule.Local != nil && rule.Local(c):
		return local(c)
	case c.Origin == command.FromTransaction:
		return s.running.answer(c, rule)
	case c.Nested():
		return errNested(c.Spec)
	}
	return s.newQuery(rule).ask(c)
}

// The sessions whose commands are not fanned out.
const (
	replays = session.Internal | session.SlotImport // the AOF, the primary, or the source of a slot
	nodes   = session.Node | session.Shard
)

// errNested refuses a command that has to wait for other nodes, where it cannot wait.
func errNested(spec *command.Spec) error {
	where := "a script"
	if spec.Is(command.Write) {
		where = "a transaction or a script"
	}
	return command.Errorf("ERR '%s' needs all shards of the cluster, so it cannot run in %s", spec.Name, where)
}

// lacksDefinitions reports whether this node is in a quorum group without slots. Such a group receives the current
// index definitions only with its first keys, so it can neither tell which indexes exist nor merge their results.
func (s *Service) lacksDefinitions() bool { return s.Groups != nil && s.view.ShardSlots().Empty() }

// hasAllKeys reports whether this node's shard of the cluster is the only one with keys.
func (s *Service) hasAllKeys() bool {
	return len(s.view.Migrating) == 0 && s.view.ShardSlots().Len() == hashslot.Slots
}

// valkeyLibrary is the client library name that a node passes to ActFor if its client wants the reply formats of
// Valkey's modules.
const valkeyLibrary = "valkey"

// ActFor is the handler of a command whose arguments are a user and perhaps valkeyLibrary. It marks
// the connection as that of another node, and gives it the rights of that user.
func ActFor(c *command.Ctx) error {
	from := exec.SessionOf(c)
	switch {
	case !c.Config.Bool(config.ClusterEnabled):
		return command.ReplyError("ERR This instance has cluster support disabled")
	case !from.User().On():
		return exec.ErrUserOff
	}
	if err := exec.Impersonate(c, c.Arg(1)); err != nil {
		return err
	}
	if len(c.Argv) > 2 && command.Is(c.Arg(2), valkeyLibrary) {
		from.Library.SetName(valkeyLibrary)
	}
	from.Set(session.Node, true)
	from.Leave()
	c.W.OK()
	return nil
}
