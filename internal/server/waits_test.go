package server

// TestWaits records what clients can see of each kind of wait, and compares that with testdata/waits.txt.
//
// A cell of the recording is one reason to wait (waits_reasons_test.go) and one disturbance, on a server of its own. It
// has up to three rows: while the client waits, after the disturbance, and after the event that the client waited for.
//
// The server reaches each state asynchronously, so the test polls until it sees the recorded row. A row which says that
// nothing has changed could match too early, but the cell's last row then shows the difference. Only -update-waits,
// which has no rows to wait for, relies on time. Review its diff.

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/net/netio"
	"sigrun/internal/storage/tier"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

var updateWaits = flag.Bool("update-waits", false, "record the cells of TestWaits that run")

const (
	waitsFile   = "testdata/waits.txt"
	waitsLegend = `# What clients see of each kind of wait.
# To record: go test ./internal/server -run 'TestWaits$' -update-waits
#
# The client sends its command and ECHO next. A row "X" is the state after disturbance X, and "X, event" is the state
# after the awaited event has happened too.
#
#   answer   what the disturbing client has received
#   flags    of the waiting client in CLIENT LIST
#   b/t/p    blocked_clients, clients_in_timeout_table and sigrun_parked_clients
#   c/r/f    calls, rejected_calls and failed_calls of the command
#   wrote    whether the command has changed the data
#   replies  all that the waiting client has received; EOF is the end of its connection
#
# "-" does not apply or cannot be seen. "?" depends on which of two woken requests runs first.
`
	waitsColumns = "%-22s | %-7s | %-5s | %-5s | %-5s | %-5s | %s"
)

// disturbance is something that happens to a waiting client.
type disturbance struct {
	name string
	do   func(r *waitRig)
}

var disturbances = []disturbance{
	{"event", nil},
	{"timeout", func(*waitRig) {}},
	{"close", func(r *waitRig) { r.client.Close() }},
	{"kill", func(r *waitRig) { r.disturb("CLIENT KILL ID " + r.id) }},
	{"unblock-timeout", func(r *waitRig) { r.disturb("CLIENT UNBLOCK " + r.id + " TIMEOUT") }},
	{"unblock-error", func(r *waitRig) { r.disturb("CLIENT UNBLOCK " + r.id + " ERROR") }},
	{"demote", func(r *waitRig) { r.disturb("REPLICAOF 127.0.0.1 " + r.listen().port) }},
	{"move", (*waitRig).retireLoop},
	{"shutdown", func(r *waitRig) { send(r.t, r.dial(), "SHUTDOWN NOSAVE NOW") }},
}

func TestWaits(t *testing.T) {
	t.Parallel()
	rows := readWaitRows(t)
	var idling sync.WaitGroup
	for _, reason := range waitReasons {
		for _, d := range disturbances {
			run := func() {
				t.Run(reason.name+"/"+d.name, func(t *testing.T) { startWaitRig(t, reason, rows).play(d) })
			}
			switch {
			case reason.whyNot(d.name) != "":
			case reason.idles && !*updateWaits:
				idling.Go(run)
			default:
				run()
			}
		}
	}
	idling.Wait()
	if *updateWaits {
		testkit.NoError(t, os.WriteFile(waitsFile, []byte(rows.String()), 0o644))
	}
}

// waitRig is the server of one cell. It has two loops, and the waiting client is on the second.
type waitRig struct {
	*slowRig
	reason waitReason
	rows   waitRows

	millis   string                     // the timeout for the wait, which passes only in the cell "timeout"
	diskHold sync.RWMutex               // while it is locked, no snapshot file opens, and the tier hangs
	pinged   atomic.Pointer[netio.Conn] // the server's end of the connection that sent the last PING

	client  *testkit.Client // the waiting client
	id      string
	conn    *netio.Conn
	replies func() string // what client has received
	answer  func() string // the outcome of the disturbance
}

func startWaitRig(t *testing.T, reason waitReason, rows waitRows) *waitRig {
	r := &waitRig{reason: reason, rows: rows, millis: "3600000", answer: func() string { return "-" }}
	disk := vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) vfs.Fault {
		opensSnapshot := op.Kind == vfs.OpOpen && strings.Contains(op.Path, "temp-")
		if opensSnapshot || strings.HasSuffix(op.Path, tier.FileName) {
			r.diskHold.RLock()
			defer r.diskHold.RUnlock()
		}
		return vfs.Fault{}
	})
	settings := []string{"busy-reply-threshold", r.millis, "shutdown-timeout", "3600"}
	if reason.configure != nil {
		settings = append(settings, reason.configure(t, disk)...)
	}
	r.slowRig = &slowRig{busyRig: startBusyOn(t, disk, netio.DriverAuto, 2, settings...)}
	r.wrap("ping", func(c *command.Ctx, run command.Handler) error {
		r.pinged.Store(exec.SessionOf(c).Conn)
		return run(c)
	})
	r.look = r.dial()
	r.client = r.dialSecondLoop()
	r.conn = r.pinged.Load()
	r.id = r.client.MustDo("CLIENT", "ID").Text
	return r
}

func (r *waitRig) dialSecondLoop() (c *testkit.Client) {
	for c == nil || r.pinged.Load().Loop().Index != 1 { // the loops get new connections in turn
		c = r.dial()
		c.MustDo("PING")
	}
	return c
}

// play runs one cell.
func (r *waitRig) play(d disturbance) {
	if d.name == "timeout" {
		r.millis = "50"
	}
	w := r.reason.arrange(r)
	send(r.t, r.client, w.line, "ECHO next")
	r.replies = collectReplies(r.client)
	if d.name != "timeout" { // on a busy machine, the time may be over before the test can look
		r.expect("waiting", func() waitState { return r.observe(w) })
	}

	last := "event"
	races := slices.Contains(r.reason.races, d.name)
	if d.do != nil {
		d.do(r)
		if d.name == "shutdown" {
			r.expectShutdown(w.event, races)
			return
		}
		r.expect(d.name, func() waitState { return r.observe(w) })
		last = d.name + ", event"
	}

	w.event()
	r.expect(last, func() waitState {
		s := r.observe(w)
		if races {
			s.calls, s.wrote, s.replies = "?", "?", "?"
		} else if w.wrote != nil {
			s.wrote = fmt.Sprint(w.wrote())
		}
		return s
	})
}

// expectShutdown records only the replies, because a server that is stopping answers no INFO.
func (r *waitRig) expectShutdown(event func(), needsEvent bool) {
	if needsEvent {
		event()
	}
	testkit.Eventually(r.t, "the end of the server", r.hasStopped)
	r.expect("shutdown", func() waitState {
		replies := r.replies()
		if needsEvent && strings.HasSuffix(replies, "EOF") {
			replies = "?, EOF"
		}
		return waitState{replies: replies}
	})
}

// disturb sends a command from another client, which may have to wait too.
func (r *waitRig) disturb(line string) {
	c := r.dial()
	send(r.t, c, line)
	replies := collectReplies(c)
	r.answer = func() string { return cmp.Or(replies(), "waits") }
}

// retireLoop asks the second loop to give all its connections to the first.
func (r *waitRig) retireLoop() {
	if r.conn.Loop().Thread() == 0 {
		r.t.Skip("only the epoll driver moves connections")
	}
	r.net.SetActiveMax(1)
	testkit.Eventually(r.t, "one active loop", func() bool { return r.net.Active() == 1 })
	r.answer = func() string { return [...]string{"moved", "stays"}[r.conn.Loop().Index] }
}

// collectReplies reads from c until the connection ends. The result returns the replies so far.
func collectReplies(c *testkit.Client) func() string {
	var all atomic.Value
	all.Store("")
	c.Timeout = time.Hour
	go func() {
		var texts []string
		for open := true; open; {
			reply, err := c.Receive()
			open = err == nil
			texts = append(texts, describeReply(reply, err))
			all.Store(strings.Join(texts, ", "))
		}
	}()
	return func() string { return all.Load().(string) }
}

func describeReply(reply testkit.Reply, err error) string {
	switch text := flat(reply); {
	case err != nil:
		return "EOF"
	case reply.Nil:
		return "nil"
	case len(text) > 200:
		return fmt.Sprintf("(%d bytes)", len(text))
	case reply.IsAggregate():
		return "[" + text + "]"
	case strings.HasPrefix(text, "IOERR"): // the rest says how far MIGRATE got before its timeout
		return "-IOERR"
	case reply.IsError():
		return "-" + text
	default:
		return text
	}
}

// waitState is one row of the recording. waitsLegend explains the fields.
type waitState struct{ answer, flags, counts, calls, wrote, replies string }

func (s waitState) row(label string) string {
	cells := []any{label}
	for _, cell := range []string{s.answer, s.flags, s.counts, s.calls, s.wrote, s.replies} {
		cells = append(cells, cmp.Or(cell, "-"))
	}
	return fmt.Sprintf(waitsColumns, cells...)
}

var clientFlags = regexp.MustCompile(` flags=(\w+)`)

func (r *waitRig) observe(w arrangedWait) waitState {
	list, report := r.look.Do("CLIENT", "LIST", "ID", r.id), r.look.Do("INFO", "clients", "sigrun", "commandstats")
	s := waitState{answer: r.answer(), replies: r.replies()}
	if list.IsError() || report.IsError() { // BUSY
		return s
	}
	s.flags = "gone"
	if match := clientFlags.FindStringSubmatch(list.Text); match != nil {
		s.flags = match[1]
	}
	info := testkit.ParseInfo(report.Text)
	s.counts = joinCounts(info, "blocked_clients", "clients_in_timeout_table", "sigrun_parked_clients")
	name := strings.ToLower(strings.Fields(w.line)[0])
	if r.table.Lookup([]byte(name)) != nil { // the debugger's commands have no statistics
		s.calls = joinCounts(info.Parts("cmdstat_"+name), "calls", "rejected_calls", "failed_calls")
	}
	return s
}

func joinCounts(info testkit.Info, fields ...string) string {
	var counts []string
	for _, field := range fields {
		counts = append(counts, cmp.Or(info[field], "0"))
	}
	return strings.Join(counts, "/")
}

// expect waits until observe returns the recorded row with that label, or records the row.
func (r *waitRig) expect(label string, observe func() waitState) {
	key := waitRowKey{r.reason.name, label}
	if *updateWaits {
		time.Sleep(500 * time.Millisecond)
		r.rows[key] = observe().row(label)
		return
	}
	got, want := "", r.rows[key]
	defer func() {
		if got != want {
			r.t.Logf("\n got %s\nwant %s", got, want)
		}
	}()
	testkit.Eventually(r.t, "the recorded row", func() bool {
		got = observe().row(label)
		return got == want
	})
}

// waitRows are the lines of the recording.
type waitRows map[waitRowKey]string

type waitRowKey struct{ reason, label string }

func readWaitRows(t *testing.T) waitRows {
	text, err := os.ReadFile(waitsFile)
	testkit.NoError(t, err)
	rows, reason := waitRows{}, ""
	for line := range strings.SplitSeq(string(text), "\n") {
		if heading, ok := strings.CutPrefix(line, "== "); ok {
			reason, _, _ = strings.Cut(heading, ":")
		} else if label, _, ok := strings.Cut(line, "|"); ok {
			rows[waitRowKey{reason, strings.TrimSpace(label)}] = line
		}
	}
	return rows
}

// String returns the text of the file.
func (rows waitRows) String() string {
	lines := []string{waitsLegend}
	header := waitState{"answer", "flags", "b/t/p", "c/r/f", "wrote", "replies"}.row("")
	for _, reason := range waitReasons {
		lines = append(lines, "== "+reason.name+": "+reason.about, header, rows[waitRowKey{reason.name, "waiting"}])
		for _, d := range disturbances {
			if why := reason.whyNot(d.name); why != "" {
				lines = append(lines, fmt.Sprintf("%-22s   not recorded: %s", d.name, why))
				continue
			}
			lines = append(lines, rows[waitRowKey{reason.name, d.name}])
			if row, ok := rows[waitRowKey{reason.name, d.name + ", event"}]; ok {
				lines = append(lines, row)
			}
		}
		lines = append(lines, "")
	}
	return strings.Join(lines, "\n")
}
