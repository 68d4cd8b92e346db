package quorum

import (
	"errors"
	"io"
	"strings"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/base/clock"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/wal"
)

// maxEvents ends a run whose messages multiply, before it takes all memory.
const maxEvents = 300_000

// epoch is the time of the wall clocks when a run begins.
const epoch = 50 * 365 * 24 * time.Hour

// process is one life of a server: a node, its log, and the model of its driver.
type process struct {
	g    *group
	m    *machine
	node *quorum.Node
	log  *wal.Log
	data keyspace

	scrubber    wal.Scrubber
	connections map[route]*connection

	clockOrigin time.Duration
	clockRate   time.Duration // per thousand
	dead        bool
	stopping    bool
	downloaded  int64
	pausedUntil time.Duration

	inbox     []func()      // the events of the next step
	wakeAt    time.Duration // when the timer fires, on the process's clock; 0 if unset
	upkeepDue bool
	writing   bool
	electedAt time.Duration
	checked   snapshotName // the log's snapshot that the oracle saw last
}

func newProcess(m *machine) *process {
	w := m.g.w
	p := &process{g: m.g, m: m, clockOrigin: w.UpTo(time.Hour), clockRate: time.Duration(950 + 25*w.Intn(5))}
	p.data.p, p.connections = p, map[route]*connection{}
	return p
}

func (p *process) now() time.Duration { return p.clockOrigin + p.g.w.Now()*p.clockRate/1000 }

// run calls f now, or at the end of a pause, or never if the process dies first.
func (p *process) run(f func()) {
	switch wait := p.pausedUntil - p.g.w.Now(); {
	case p.dead:
	case wait > 0:
		p.after(wait, f)
	default:
		f()
	}
}

func (p *process) after(d time.Duration, f func()) { p.g.w.After(d, func() { p.run(f) }) }

func (p *process) open() {
	g, m := p.g, p.m
	g.w.Logf("%v starts", m)
	files := newDiskView(p)
	log, err := wal.Open(wal.Options{
		FS: files, ReadFS: files.readFS(), Dir: logDir, SegmentSize: g.set.segmentSize, CacheSize: g.set.cacheSize,
		Background: func(work func() error) { p.onDisk(func() { check(work()) }, func() {}) },
	})
	switch {
	case p.dead:
		return
	case log == nil && errors.Is(err, wal.ErrNoSpace):
		m.kill(m.disk.fullUntil - g.w.Now())
		return
	case log != nil:
		p.log, m.disk.damaged = log, m.disk.damaged && err != nil
		p.node, err = quorum.New(p.config(), log, err, p.now())
	}
	if err != nil {
		p.fail(err)
		return
	}
	if m.serving {
		p.data.bytes, p.data.running = m.files, true
	}
	g.oracle.checkLog(p)
	p.step()
	p.scrubber.Log = log
	p.scrub()
}

// scrub checks some of the files, about once a second.
func (p *process) scrub() {
	p.after(max(time.Second, p.m.disk.hangUntil-p.g.w.Now()), func() {
		if err := p.scrubber.Scrub(p.g.set.scrubBudget); err != nil {
			p.post(func() { p.node.FileDamaged(err) })
		}
		p.scrub()
	})
}

func (p *process) config() quorum.Config {
	g, m := p.g, p.m
	cfg := quorum.Config{
		Timeout: g.set.timeout, Layout: "databases 16", HasFiles: m.files != nil, Serving: m.serving,
		Random: g.w.Rand, EntrySize: g.set.entrySize, MaxBehind: g.set.maxBehind, Probation: g.set.probation,
		Facts: func() quorum.Facts {
			return quorum.Facts{
				Version: "1.0.0", Wall: clock.UnixMilli((epoch + g.w.Now() + m.wallOffset).Milliseconds()),
				LocalPort: 7000 + m.index,
				Stopping:  p.stopping, Downloaded: p.downloaded, Differs: m.differs, Priority: m.priority,
			}
		},
		SnapshotDue: func(growth, _ int64) bool { return growth >= g.set.snapshotEvery },
		KeptLog:     func() int64 { return g.set.keptLog },
	}
	for _, listed := range g.listed() {
		cfg.Members = append(cfg.Members, listed.addr)
	}
	if m.configure != nil {
		m.configure(&cfg)
	}
	return cfg
}

func (p *process) fail(err error) {
	if !p.m.mayFail {
		p.g.w.Failf(keepsRunning, "%v: %v", p.m, err)
	}
	p.m.failure = err
	p.m.kill(forever)
}

// post reports an event to the node, now or soon.
func (p *process) post(event func()) {
	p.g.events++
	if p.g.events > maxEvents {
		p.g.w.Failf(doesNotSpin, "there were %d events", maxEvents)
	}
	p.inbox = append(p.inbox, event)
	switch {
	case len(p.inbox) > 1:
	case p.g.w.OneIn(p.g.set.busyOneIn) || p.g.w.Now() == p.pausedUntil:
		p.after(p.g.w.UpTo(2*latency), p.step)
	default:
		p.step()
	}
}

// receive passes a message to the node. A server's loops run commands beside the steps, so the step that deposes a
// leader may find effects in the feed. Random times would hardly ever hit that moment.
func (p *process) receive(m quorum.Message) {
	k := &p.data
	deposes := k.leads() && m.Raft.GetTerm() > k.term && m.Raft.GetType() != pb.MsgPreVote
	if takesWrites := !k.inScript && !p.g.idle; deposes && takesWrites && p.g.w.OneIn(2) {
		p.g.reached["write in the step that deposes"]++
		k.write()
	}
	p.node.Receive(m)
}

// ask is post for those outside of the process.
func (p *process) ask(event func()) { p.after(0, func() { p.post(event) }) }

func (p *process) step() {
	p.node.At(p.now())
	for _, event := range p.inbox {
		event()
	}
	p.inbox = p.inbox[:0]
	p.data.replicate()
	for _, action := range p.node.Actions() {
		if !p.dead {
			p.perform(action)
		}
	}
	p.setTimer()
	if p.data.canReplicate() { // a commit has made room
		p.ask(func() {})
	}
}

func (p *process) setTimer() {
	at := p.node.Deadline()
	if p.wakeAt != 0 && p.wakeAt <= at {
		return
	}
	p.wakeAt = at
	p.after((at-p.now())*1000/p.clockRate+2, func() {
		if p.wakeAt == at {
			p.wakeAt = 0
			p.step()
		}
	})
}

func (p *process) perform(action quorum.Action) {
	g := p.g
	switch a := action.(type) {
	case quorum.Send:
		g.oracle.checkVote(p, a.Message)
		g.net.send(p, g.at(a.To), a.Message)
	case quorum.Write:
		p.write(a)
	case quorum.Release:
		p.data.release(a.Offset)
	case quorum.SetLease:
		p.data.leaseUntil = a.Until
		g.oracle.checkLeases()
	case quorum.Probe:
		g.net.probe(p, g.at(a.To))
	case quorum.Job:
		p.data.begin(a)
	case quorum.Fence:
		p.data.fence()
	case quorum.TakeSnapshot:
		p.takeSnapshot(a.Snapshot)
	case quorum.SendSnapshot:
		g.net.sendSnapshot(p, g.at(a.To), a.Transfer)
	case quorum.Discard:
		p.onDisk(a.Staged.Discard, func() {})
	case quorum.Answer:
		a.Done(a.Err)
	case quorum.Log:
		p.logLine(a.Text)
	case quorum.Fail:
		p.fail(a.Err)
	case quorum.ClosePipes:
	default:
		panic(action)
	}
}

// loggedEvents are the parts of log lines that count as events.
var loggedEvents = []string{
	"Creating the group", "Joining the group", "Removing its old one", "joins the group.", "gets a vote", "has formed",
	"This member is the leader", "Sending a snapshot", "Installed the leader's snapshot", "Reloading its data",
	"files are damaged", "Cannot apply a committed", "cannot be written", "handover was requested", "its disk is full",
	"its disk does not answer", "has not loaded its data", "Nobody has taken over", "its keyspace is busy",
	"created by QUORUM RECOVER",
	"successor is unavailable", "is corrupt", "has replaced its bad files", "its clock differs", outranked,
}

func (p *process) logLine(text string) {
	p.g.w.Logf("%v logs: %s", p.m, text)
	p.m.logged = append(p.m.logged, text)
	if term, ok := strings.CutPrefix(text, "This member is the leader of term "); ok {
		p.electedAt = p.now()
		p.g.oracle.elected(p, term)
	}
	claimsDamage := strings.Contains(text, "files are damaged") || strings.Contains(text, "is corrupt")
	claimsFork := strings.Contains(text, "another history") || strings.Contains(text, "committed writes differ")
	if claimsDamage && !p.m.disk.damaged || claimsFork && !p.g.hasForked {
		p.g.w.Failf(keepsSoundFiles, "%v: %s", p.m, text)
	}
	for _, event := range loggedEvents {
		if strings.Contains(text, event) {
			p.g.count(p.m, event)
		}
	}
}

// onDisk does work when the disk gets to it. Some time later, it reports the event done.
func (p *process) onDisk(work, done func()) {
	w, d := p.g.w, &p.m.disk
	delay := w.UpTo(p.g.set.syncTime)
	if w.Now() < d.slowUntil {
		delay += min(w.UpTo(p.g.set.timeout), d.slowUntil-w.Now())
	}
	before := time.Duration(w.Intn(3)) * delay / 2
	p.after(max(before, d.hangUntil-w.Now()), func() {
		work()
		p.after(delay-before, func() { p.post(done) })
	})
}

func (p *process) write(a quorum.Write) {
	if p.writing {
		p.g.w.Failf(keepsContract, "%v runs two writes at once", p.m)
	}
	p.writing = true
	var err error
	before := p.log.SizeAfter(0)
	p.onDisk(func() {
		err = a.Run()
		p.g.oracle.checkLog(p)
		if !p.dead && err == nil && p.log.Identity().Member == 0 { // the damaged files were moved away
			p.m.disk.damaged = false
		}
	}, func() {
		if transfer := time.Duration(p.log.SizeAfter(0)-before) * p.m.disk.timePerByte; transfer > 0 {
			p.after(transfer, func() { p.post(func() { p.written(err) }) })
		} else {
			p.written(err)
		}
	})
}

func (p *process) written(err error) {
	p.writing = false
	p.node.Written(err)
	p.planUpkeep()
}

func (p *process) planUpkeep() {
	if p.upkeepDue || !p.log.NeedsUpkeep() {
		return
	}
	p.upkeepDue = true
	delay := time.Second - p.g.w.UpTo(time.Second)
	if p.log.NeedsSpare() {
		delay = p.g.w.UpTo(100 * time.Millisecond)
	}
	p.after(max(delay, p.m.disk.hangUntil-p.g.w.Now()), func() {
		check(p.log.Upkeep())
		p.upkeepDue = false
		p.planUpkeep()
	})
}

// takeSnapshot makes its cut at some later time, whatever has become of the data by then.
func (p *process) takeSnapshot(s wal.Snapshot) {
	p.g.note(p.m, "taking a snapshot")
	delay := max(p.g.w.UpTo(200*time.Millisecond), p.m.disk.savingUntil-p.g.w.Now())
	p.after(delay, func() { p.cut(s) })
}

// cut needs all shards, so it waits for a running script. It fails if one was ended halfway.
func (p *process) cut(s wal.Snapshot) {
	if p.data.inScript {
		p.after(10*time.Millisecond, func() { p.cut(s) })
		return
	}
	if p.data.dirty {
		p.post(func() { p.node.SnapshotTaken(nil, errDirty) })
		return
	}
	payload := p.data.bytes
	s.Offset = p.data.offset()
	p.post(func() { p.node.SnapshotStarted(s.Offset) })
	var staged *wal.Staged
	var err error
	p.after(p.m.disk.snapshotTime, func() {
		p.onDisk(func() { staged, err = p.stage(s, payload) }, func() { p.node.SnapshotTaken(staged, err) })
	})
}

func (p *process) stage(s wal.Snapshot, payload []byte) (*wal.Staged, error) {
	draft, err := p.log.NewDraft()
	if err != nil {
		return nil, err
	}
	_, _ = draft.Write(payload) // Finish repeats the error
	return draft.Finish(s)
}

func (p *process) readSnapshot() (wal.Snapshot, []byte, error) {
	f, err := p.log.OpenSnapshot()
	if err != nil {
		return wal.Snapshot{}, nil, err
	}
	defer f.Close()
	payload := make([]byte, f.Size)
	r := f.Payload()
	if _, err = io.ReadFull(r, payload); err == nil {
		_, err = io.Copy(io.Discard, r) // an empty payload has a checksum too
	}
	return f.Snapshot, payload, err
}
