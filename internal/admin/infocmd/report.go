package infocmd

import (
	"math"
	"slices"
	"strconv"
	"sync"

	"sigrun/internal/base/clock"
	"sigrun/internal/cluster/bus"
	"sigrun/internal/cluster/slots"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/measure"
	"sigrun/internal/exec/quota"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/net/netio"
	"sigrun/internal/net/tlsconfig"
	"sigrun/internal/notify/pubsub"
	"sigrun/internal/persist"
	"sigrun/internal/quorum/member"
	"sigrun/internal/quorum/quorumcmd"
	"sigrun/internal/quorum/sharding"
	"sigrun/internal/repl"
	"sigrun/internal/repl/link"
	"sigrun/internal/sentinel/daemon"
	"sigrun/internal/storage/aof"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/telemetry/stats"
)

// report holds the statistics collected for one INFO call, and the text built from them.
type report struct {
	chosen         choice
	engine         *exec.Engine
	cfg            *config.Store
	host           *stats.Host
	net            *netio.Server
	sentinel       *daemon.Daemon
	persist        *persist.Manager
	data           dataInfo
	mem            stats.Memory
	tier           keyspace.TierStats
	balances       []int64                // bytes for each row of accountTable
	totals         measure.Totals         // zero unless a chosen section needs it
	commands       []measure.CommandTotal // by Spec.ID; empty unless a chosen section needs them
	clients        clientSums
	users          []quota.Statement // empty unless a chosen section needs them
	stops          [stats.StopCauses]int64
	stoppers       []stats.StopCount // empty, like stops, unless a chosen section needs them
	rdb            persist.Info
	load           loadInfo
	aof            aof.Info
	repl           link.Info    // zero unless a chosen section needs it
	cluster        *bus.Service // may be nil
	slots          slots.Info
	shards         sharding.Info // zero unless a chosen section needs it
	shardsSummary  []byte        // the lines of CLUSTER INFO; set together with shards
	group          member.Status // zero unless a chosen section needs it
	cpu            stats.Usages
	certs          certInfos
	migrateSockets int
	traffic        traffic
	wall           clock.UnixMicro

	b       []byte    // the text so far
	scratch [128]byte // for the value of one field
}

// reports keeps reports for reuse. With its text and its histograms, one can take hundreds of kilobytes.
var reports = sync.Pool{New: func() any { return new(report) }}

// newReport starts a report on the sections that the arguments of INFO ask for. The caller holds all worker locks, and
// must release the report.
func newReport(s Server, args [][]byte) *report {
	r := reports.Get().(*report)
	r.chosen.choose(s, args)
	return r
}

// release returns r to the pool. The caller must not use r or its text afterwards.
func (r *report) release() {
	for i := range r.commands {
		r.commands[i].Reset()
	}
	chosen := choice{sections: r.chosen.sections[:0], modules: r.chosen.modules[:0]}
	b, commands := r.b[:0], r.commands[:0]
	*r = report{}
	r.chosen, r.b, r.commands = chosen, b, commands
	reports.Put(r)
}

// loadInfo describes the progress of loading the dataset.
type loadInfo struct {
	persist.LoadInfo
	blocks bool // the client cannot use the data during the load
}

// dataInfo holds statistics on the dataset.
type dataInfo struct {
	databases []keyspace.DBCounts
	leftOut   int64 // index definitions that a module could not load
}

// traffic holds the network and event loop counters of INFO.
type traffic struct {
	in, out              uint64  // bytes received and sent
	replIn, replOut      uint64  // bytes received from the primary, and sent to replicas
	turns, reads, writes uint64  // event loop iterations, socket reads and socket writes
	busy                 []int64 // CPU time by loop, in microseconds
}

// certInfos are the certificates in use.
type certInfos struct{ server, client, ca tlsconfig.Info }

// clientSums holds totals and maxima over all clients, and the current client pause.
type clientSums struct {
	session.Sums
	watchedKeys int
	pause       pause
}

// observe collects the statistics that need all worker locks. Call it before in.Resume. All event loops wait while it
// runs, so anything slow belongs in complete instead.
func (r *report) observe(e *exec.Engine, in exec.Inspection, s Server) {
	e.PublishChanges() // or the latest writes on other loops would seem to be saved
	r.engine, r.cfg, r.host = e, e.Config, e.Host
	r.net, r.cluster, r.sentinel, r.persist = s.Network(), s.Cluster(), s.Sentinel(), s.Persist()
	r.wall = e.Clock.Wall()
	r.rdb, r.aof = r.persist.Info(), r.persist.AOF.Info()
	r.migrateSockets = s.MigrateSockets()
	r.load = loadInfo{LoadInfo: s.Persist().Loading(), blocks: e.State.Any(state.Loading | state.FirstLoad)}
	if r.chosen.need(replication) {
		r.repl = s.Replication().Info(in.World())
	}
	r.slots = s.Slots().Info(in.World())
	r.traffic.replIn, r.traffic.replOut = s.Replication().Traffic()
	r.certs.server, r.certs.client, r.certs.ca = s.Certificates()
	r.clients = clientSums{Sums: e.Sessions.Sums(), pause: r.currentPause()}
	r.data.leftOut = s.Persist().Modules.LeftOut()
	if r.chosen.need(totals) {
		r.totals = e.Stats.Totals()
	}
	if r.chosen.need(userAccounts) {
		r.users = e.Sessions.Accounts.Statements()
	}
	if r.chosen.need(worldStops) {
		r.stops, r.stoppers = e.Stats.Stops.Read(e.Keyspace.Manager.Stops.Load())
	}
	if r.chosen.need(groupStatus) {
		r.group, _ = s.Group().Status()
	}
	if r.chosen.need(shardStatus) && s.Sharding() != nil {
		r.shards, r.shardsSummary = s.Sharding().Info(), quorumcmd.ClusterInfo(s)
	}
	if s.Group().Governs() { // applications read aof_enabled to learn whether their writes outlast a crash
		r.aof.Enabled = true
		r.aof.BaseSize, r.aof.CurrentSize = r.group.SnapshotSize, r.group.SnapshotSize+r.group.LogSize
	}
	if r.chosen.need(commandCounts | latencies) {
		r.commands = slices.Grow(r.commands, e.Table.Len())[:e.Table.Len()]
		r.addCommands(session.NoWorker)
	}
}

// addCommands adds what one loop has measured of its commands. The caller holds that loop's worker lock.
func (r *report) addCommands(loop int) {
	if r.chosen.need(commandCounts) {
		r.engine.Stats.AddCommands(r.commands, loop)
	}
	if r.chosen.need(latencies) {
		r.engine.Stats.AddLatencies(r.commands, loop)
	}
}

// complete collects the statistics that need a system call or a scan of all partitions or event loops, if a chosen
// section shows them. Call it after in.Resume, so that the other loops keep running. in.Tx has locked all partitions or
// none.
func (r *report) complete(in exec.Inspection) {
	r.tier = in.Tx.Keyspace().Tier.Stats()
	if r.chosen.need(keyCounts) {
		r.countKeys(in.Tx)
	}
	if r.chosen.need(memoryUse) {
		r.mem = r.host.Meter.Read()
	}
	if r.chosen.need(accounts) {
		r.balances = balances(r)
	}
	if r.chosen.need(cpuTimes) {
		r.cpu = r.host.Machine.CPU()
	}
	if r.chosen.need(loopCounts) {
		r.traffic.addLoops(r.net.Loops())
	}
	if r.chosen.need(commandCounts | latencies) {
		in.VisitLoops(r.addCommands)
	}
}

func (r *report) countKeys(tx *keyspace.Txn) {
	tx.Usage.Publish()
	keyCounts := &r.host.KeyCounts
	skipped := keyCounts.Update(tx)
	if skipped {
		// A locked partition was skipped. Its holder may merely have been descheduled, and the client expects to see
		// its own writes. Retry under all worker locks, when only slow commands hold partitions.
		tx.Locks.Observe()
		keyCounts.Update(tx)
		tx.Unlock()
	}
	r.data.databases, r.clients.watchedKeys = keyCounts.Totals()
}

func (t *traffic) addLoops(loops []*netio.Loop) {
	t.in = t.replIn // no event loop counts the bytes from the primary
	t.busy = make([]int64, len(loops))
	for i, l := range loops {
		in, out := l.Traffic()
		t.in, t.out = t.in+in, t.out+out
		turns, reads, writes := l.Work()
		t.turns, t.reads, t.writes = t.turns+turns, t.reads+reads, t.writes+writes
		t.busy[i] = l.BusyNanos() / 1000
	}
}

// pretendToLoad reports loading:1 to a client of a quorum group that has no leader. That is the only "not ready" signal
// that client libraries know. ioredis then holds back its commands and subscriptions, and asks again after a second.
// Otherwise it would send them, lose its connection, and with some options forget them.
func (r *report) pretendToLoad() {
	r.load = loadInfo{LoadInfo: persist.LoadInfo{Began: r.wall.Unix()}, blocks: true}
}

func (r *report) preferredRDBVersion() int64 {
	version, _ := r.persist.PreferredVersion()
	return int64(rdb.Number(version))
}

// hub returns the server's subscriptions.
func (r *report) hub() *pubsub.Hub { return r.engine.Sessions.Hub }

// gcCPUPercent returns the percentage of the process's CPU time spent in garbage collection.
func (r *report) gcCPUPercent() float64 {
	return 100 * float64(r.mem.GCMicros) / float64(max(r.cpu.User+r.cpu.System, 1))
}

// appendTitle appends an empty line and the title of a section.
func appendTitle(b []byte, title string) []byte {
	return append(append(append(b, crlf+"# "...), title...), crlf...)
}

func (r *report) section(s *section) {
	r.b = appendTitle(r.b, s.title)
	r.rows(s.rows)
	if s.lines != nil {
		s.lines(r)
	}
}

func (r *report) rows(rows []row) {
	b := r.b
	for _, row := range rows {
		switch v := row.value.(type) { // the common kinds need no scratch buffer
		case num:
			b = append(append(b, row.name...), ':')
			b = append(appendInt(b, v(r)), crlf...)
		case constant:
			b = appendLine(b, row.name, v)
		default:
			if text := v.bytes(r); text != nil {
				b = appendLine(b, row.name, text)
			}
		}
	}
	r.b = b
}

func appendInt(b []byte, n int64) []byte {
	if 0 <= n && n <= 9 {
		return append(b, '0'+byte(n))
	}
	return strconv.AppendInt(b, n, 10)
}

// appendField appends a label, such as ",calls=", and a number.
func appendField(b []byte, label string, n int64) []byte {
	return appendInt(append(b, label...), n)
}

const crlf = "\r\n"

func (r *report) line(name string, value []byte) { r.b = appendLine(r.b, name, value) }

func appendLine[T constant | []byte](b []byte, name string, value T) []byte {
	return append(append(append(append(b, name...), ':'), value...), crlf...)
}

// uptime is how many seconds the server has been running.
func (r *report) uptime() int64 { return (r.wall.Milli().MillisSince(r.host.Started)) / 1000 }

// value computes the text of an INFO field.
type value interface {
	// bytes returns the text, or nil if there is no such field now. It may use r.scratch for the result.
	bytes(r *report) []byte
}

// The implementations of value: fixed text, an integer, and computed text.
type (
	constant  string
	num       func(r *report) int64
	formatted func(r *report) []byte
)

func (c constant) bytes(r *report) []byte  { return append(r.scratch[:0], c...) }
func (f num) bytes(r *report) []byte       { return appendInt(r.scratch[:0], f(r)) }
func (f formatted) bytes(r *report) []byte { return f(r) }

func text(f func(r *report) string) formatted {
	return func(r *report) []byte { return append(r.scratch[:0], f(r)...) }
}

func flag(f func(r *report) bool) num {
	return num(func(r *report) int64 {
		if f(r) {
			return 1
		}
		return 0
	})
}

// status returns a field that shows "ok" if f returns true, and otherwise bad.
func status(f func(r *report) bool, bad string) formatted {
	return text(func(r *report) string {
		if f(r) {
			return "ok"
		}
		return bad
	})
}

// fixed returns a field that shows f with two decimal places.
func fixed(f func(r *report) float64) formatted {
	return func(r *report) []byte { return strconv.AppendFloat(r.scratch[:0], f(r), 'f', 2, 64) }
}

func percent(f func(r *report) float64) formatted {
	return func(r *report) []byte { return append(fixed(f)(r), '%') }
}

// human returns a field that shows a size in bytes in a readable unit, such as 1.30M.
func human(f func(r *report) int64) formatted {
	return func(r *report) []byte { return AppendHuman(r.scratch[:0], f(r)) }
}

// micros returns a field that shows microseconds as seconds with six decimal places.
func micros(f func(r *report) int64) formatted {
	return func(r *report) []byte { return appendMicros(r.scratch[:0], f(r)) }
}

// zero is the value of fields that are always 0, mostly because Sigrun lacks the feature.
const zero = constant("0")

// setting returns a field that shows the current value of a config setting.
func setting(id config.ID) formatted {
	return text(func(r *report) string { return r.cfg.Text(id) })
}

// when returns a field that shows v if cond holds, and is omitted otherwise.
func when(cond func(r *report) bool, v value) formatted {
	return func(r *report) []byte {
		if !cond(r) {
			return nil
		}
		return v.bytes(r)
	}
}

// AppendHuman appends a size of n bytes in a readable unit, such as 1.30M.
func AppendHuman(b []byte, n int64) []byte {
	if n < 1024 {
		return append(strconv.AppendInt(b, n, 10), 'B')
	}
	size := float64(n) / 1024
	unit := 0
	for size >= 1024 && unit < len(units)-1 {
		size /= 1024
		unit++
	}
	return append(strconv.AppendFloat(b, size, 'f', 2, 64), units[unit])
}

const units = "KMGTP"

// appendMicros appends n microseconds as seconds with six decimal places. n must not be negative.
func appendMicros(b []byte, n int64) []byte { return appendScaled(b, n, 1e6) }

// appendScaled appends n/scale with as many decimal places as scale, a power of ten, has zeros. n must not be negative.
func appendScaled(b []byte, n, scale int64) []byte {
	b = appendInt(b, n/scale)
	point := len(b)
	b = appendInt(b, scale+n%scale) // the leading 1 keeps the zeros, and becomes the point
	b[point] = '.'
	return b
}

// ratio returns a/b, or 0 if b is 0.
func ratio(a, b int64) float64 {
	if b == 0 {
		return 0
	}
	return float64(a) / float64(b)
}

// pause holds the paused_* fields of INFO clients.
type pause struct {
	reason  string
	actions string // the commands that wait: none, write or all
	millis  int64  // time left until the pause expires
}

// currentPause returns the strictest pause, and among equally strict ones the longest. The caller holds all worker
// locks.
func (r *report) currentPause() pause {
	now := r.wall.Milli()
	until, all := r.engine.State.PausedUntil()
	if all && until > now {
		return pause{"client_pause", "all", until.MillisSince(now)}
	}

	longest := pause{"none", "none", 0}
	consider := func(reason string, paused bool, millis int64) {
		millis = max(millis, 1) // an overdue pause lasts until the next tick
		if paused && millis > longest.millis {
			longest = pause{reason, "write", millis}
		}
	}
	endless := math.MaxInt64 - int64(now) // Valkey's figure for a pause without a deadline
	consider("client_pause", until > now, until.MillisSince(now))
	consider("shutdown_in_progress", r.repl.Draining, endless)
	consider("failover_in_progress", r.repl.Failover != repl.NoFailover, endless)
	if r.cluster != nil {
		left, paused := r.cluster.FailoverPause()
		consider("failover_in_progress", paused, left.Milliseconds())
	}
	if r.slots.HandingOver {
		consider("slot_migration_in_progress", true, r.slots.HandoverLeft.Milliseconds())
	} else {
		consider("slot_migration_in_progress", r.slots.Unsettled, endless)
	}
	return longest
}
