package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/base/rng"
	"sigrun/internal/base/version"
	"sigrun/internal/config"
	"sigrun/internal/exec/quota"
	"sigrun/internal/exec/state"
	"sigrun/internal/persist"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/pipe"
	"sigrun/internal/quorum/recovery"
	"sigrun/internal/quorum/transport"
	"sigrun/internal/quorum/wal"
	"sigrun/internal/sys/proc"
	"sigrun/internal/sys/vfs"
)

// maxLogLines is how many lines wait while the server's log hangs. Further ones are dropped.
const maxLogLines = 1024

// origin is what a server has when it becomes a member.
type origin struct {
	hasFiles, serving bool
	leftovers         recovery.Files
}

// newDriver opens the log and the quorum port. Nothing runs until serveLinks.
func newDriver(o *Options, files persist.Group, from origin) (*driver, error) {
	cfg := o.Config
	members, err := quorum.ParseMembers(cfg.Words(config.QuorumMembers))
	if err != nil {
		return nil, fmt.Errorf("quorum-members: %w", err)
	}
	d := &driver{Options: o}
	d.tasks.timeout = time.Duration(cfg.Int(config.QuorumTimeout)) * time.Millisecond
	d.tasks.ctx, d.tasks.cancel = context.WithCancel(context.Background())
	logOptions := o.logOptions()
	logOptions.FS = vfs.RetryingFS{FS: o.FS, Context: d.tasks.ctx}
	// Reads must not wait for a free descriptor: they run in steps of the node, and the event loops that could free one
	// may be waiting for that step.
	logOptions.ReadFS = o.FS
	logOptions.Background = func(work func() error) { d.tasks.startDeletion(work, o.Logf) }
	var damage error
	d.log, damage = wal.Open(logOptions)
	if d.log == nil {
		return nil, fmt.Errorf("Can't open the group's files: %w", damage)
	}
	d.measureFreeSpace()
	d.node, err = quorum.New(d.nodeConfig(members, from), d.log, damage, proc.Uptime())
	if err == nil {
		d.tasks.sockets, err = o.Listen(linkPort(cfg, members))
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("Can't take part in the quorum group: %w", err), d.log.Close())
	}
	d.connectParts(files)
	d.warnOfRescuedData()
	return d, nil
}

func (d *driver) nodeConfig(members []quorum.Addr, from origin) quorum.Config {
	cfg := d.Config
	return quorum.Config{
		Members:  members,
		Timeout:  d.tasks.timeout,
		Layout:   layout(cfg),
		HasFiles: from.hasFiles,
		Files:    from.leftovers,
		Serving:  from.serving,
		Random:   rng.NewRandom(),
		Facts: func() quorum.Facts {
			return quorum.Facts{
				Version:     version.Sigrun,
				Wall:        clock.Millis(d.Clock),
				LocalPort:   int(cfg.Int(config.QuorumLocalPort)),
				Ports:       bothPorts(cfg),
				HasReplicas: d.Connections.Replicas.Load() > 0,
				Sharded:     cfg.Bool(config.QuorumSharded),
				Priority:    int(cfg.Int(config.QuorumPriority)),
				Stopping:    d.barrier.stopping.Load(),
				Busy:        d.State.Any(state.Busy),
				Downloaded:  d.tasks.downloaded.Load(),
				RelayError:  relayError(d.router),
				Users:       d.sharing.usersDigest(),
				Conflicts:   d.sharing.conflicts.current(),
				Differs:     d.jobs.samples.verdict.Differs(),
			}
		},
		SnapshotDue: func(growth, snapshotSize int64) bool { return snapshotDue(cfg, growth, snapshotSize) },
		KeptLog:     d.keptLog,
		BufferSize:  uint64(d.BufferSize),
	}
}

func (d *driver) connectParts(files persist.Group) {
	d.tasks.halted = make(chan struct{})
	d.tasks.writes = make(chan quorum.Write, 1)
	d.tasks.logLines, d.tasks.notifications = newCallQueue(maxLogLines), newCallQueue(math.MaxInt)
	d.tasks.wakeup, d.tasks.upkeep = event.NewWakeup(), event.NewWakeup()
	d.barrier = &barrier{
		config: d.Config, clock: d.Clock, feed: d.Feed, durability: d.Durability, local: d.Local, state: d.State,
		net:   d.Net,
		grown: event.NewWakeup(), tryStep: d.tryStep, stepDown: d.stepDown,

		maxUncommitted: min(cmp.Or(uint64(d.BufferSize), quorum.DefaultMaxBehind), quorum.DefaultMaxBehind),
	}
	d.proposer = &proposer{barrier: d.barrier, delay: clock.NewTimer(0)}
	d.clients, d.forwarder = &clients{d: d}, &forwarder{d: d}
	d.sharing = &sharing{d: d, seen: seenFiles{o: d.Options},
		conflicts: conflicts{config: d.Config, acl: d.ACL, logf: d.Logf, failed: map[string]bool{}}}
	d.jobs = &jobs{d: d, files: files, queue: make(chan quorum.Job, 1)}
	d.jobs.samples = &samples{d: d, arrived: event.NewWakeup()}
	d.jobs.replication = d.Replication.Join(asReplicas{d})
	d.links = transport.New(transport.Options{
		Handler: linkHandler{d}, Credentials: d.Credentials, Dialer: d.Dialer, Timeout: d.tasks.timeout,
		Logf: d.ClientLog.Logf,
	})
	d.router = pipe.New(pipe.Options{
		Net: d.Net, Dial: d.links.DialPipe, Timeout: d.tasks.timeout, Logf: d.ClientLog.Logf,
		MaxClients: d.maxRelayed,
	})
}

// spareFiles is how many descriptors are kept from relayed clients, as a reserve for files, member links, and
// connections that are being refused or have yet to authenticate.
const spareFiles = 1500

// maxRelayed returns how many clients this member may relay: maxclients, or fewer if the open file limit is too low.
// That limit is sized for one descriptor per client, but a relayed client takes two.
func (o *Options) maxRelayed() int {
	most := o.Config.Int(config.MaxClients)
	if quota.AnyLimit(o.Config) {
		// Only the leader knows which connection should give way to a new one, and closed pipes linger for a moment.
		most *= 2
	}
	if files, err := proc.RaiseFileLimit(0); err == nil && files > 0 {
		limit := int64(min(files, math.MaxInt32))
		free := limit - min(limit/2, spareFiles) - o.Connections.Clients.Load()
		most = min(most, free/2)
	}
	return int(most)
}

// layout describes the settings that shape the keyspace, for comparison with the other members.
func layout(cfg *config.Store) string {
	if cfg.Bool(config.ClusterEnabled) {
		return fmt.Sprintf("cluster-enabled yes, cluster-databases %d", cfg.DatabaseCount())
	}
	return fmt.Sprintf("cluster-enabled no, databases %d", cfg.DatabaseCount())
}

// ClientPort is the port at which the other members send clients to this server: port, or without one tls-port.
func ClientPort(cfg *config.Store) int {
	if port := cfg.Int(config.Port); port != 0 {
		return int(port)
	}
	return int(cfg.Int(config.TLSPort))
}

// bothPorts returns port and tls-port if both are set, and otherwise the zero value.
func bothPorts(cfg *config.Store) quorum.Ports {
	ports := quorum.Ports{Plain: int(cfg.Int(config.Port)), TLS: int(cfg.Int(config.TLSPort))}
	if ports.Plain == 0 || ports.TLS == 0 {
		return quorum.Ports{}
	}
	return ports
}

// linkPort returns the port on which to listen for other members. That is quorum-port if set, and otherwise comes from
// the entry in members that has this server's client port.
func linkPort(cfg *config.Store, members []quorum.Addr) int {
	if port := cfg.Int(config.QuorumPort); port != 0 {
		return int(port)
	}
	for _, port := range []int{ClientPort(cfg), int(cfg.Int(config.TLSPort))} {
		for _, addr := range members {
			if addr.Port == port {
				return addr.LinkPort
			}
		}
	}
	return ClientPort(cfg) + quorum.LinkPortOffset
}

// snapshotDue reports whether the log has grown enough for a snapshot, by the auto-aof-rewrite settings. A percentage
// of 0 does not turn snapshots off: tools set it to suspend AOF rewrites, and the log would fill the disk.
func snapshotDue(cfg *config.Store, growth, snapshotSize int64) bool {
	const usualPercentage = 100
	percentage := cfg.Int(config.AutoAOFRewritePercentage)
	if percentage == 0 {
		percentage = usualPercentage
	}
	return growth > cfg.Int(config.AutoAOFRewriteMinSize) && growth*100/max(snapshotSize, 1) >= percentage
}

// serveLinks answers the other members. The writes and jobs that they cause wait for start.
func (d *driver) serveLinks() {
	for _, socket := range d.tasks.sockets {
		d.links.Serve(socket)
	}
	d.tasks.sockets = nil
}

// start runs the goroutines. The server's loops are running.
func (d *driver) start() {
	for _, loop := range []func(){d.runTimer, d.propose, d.write, d.runUpkeep, d.jobs.run, d.sharing.deliverEdits} {
		d.tasks.running.Go(loop)
	}
	scrub := &scrubbing{d: d, files: wal.Scrubber{Log: d.log}}
	for _, check := range []func(){scrub.checkSome, d.jobs.samples.send, d.measureFreeSpace} {
		d.tasks.running.Go(func() { d.tasks.everySecond(check) })
	}
	for _, queue := range []*callQueue{d.tasks.logLines, d.tasks.notifications} {
		d.tasks.running.Go(func() { queue.run(d.tasks.ctx) })
	}
}

// abandon closes the driver if the server is still standalone and has not begun to create the group. It reports whether
// it closed the driver. The caller may hold worker locks.
func (d *driver) abandon() bool {
	d.mu.Lock()
	unused := d.node.Status().Standalone
	if unused {
		d.endSteps()
	}
	d.mu.Unlock()
	if unused {
		_ = d.release() // nothing was written
	}
	return unused
}

// endSteps makes all further steps of the node no-ops. It is idempotent. REQUIRES: d.mu.
func (d *driver) endSteps() {
	if !d.closed {
		d.closed = true
		close(d.tasks.halted)
		d.changed.Fire()
	}
}

// halt stops stepping the node and proposing, and gives up the lease.
func (d *driver) halt() {
	d.mu.Lock()
	d.endSteps()
	d.proposer.stop()
	d.mu.Unlock()
	d.barrier.dropLease()
}

func (d *driver) close() error {
	d.halt()
	d.tasks.cancel()
	d.jobs.interrupt()
	d.sharing.reviewFiles()
	return d.release()
}

func (d *driver) release() error {
	d.tasks.cancel()
	closeAll(d.tasks.sockets)
	d.router.Close()
	d.links.Close()
	d.tasks.running.Wait()
	return d.log.Close()
}

func closeAll(sockets []net.Listener) {
	for _, socket := range sockets {
		_ = socket.Close() // nobody has connected yet
	}
}
