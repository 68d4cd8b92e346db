package backup

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

var timestamped = harness.Sigrun.With("repl-timestamps yes")

// follow starts an archiver, and waits until it reads the stream.
func (t *tool) follow(source string, args ...string) *process {
	p := t.backup(source, append([]string{"--follow", "--name", "main", "--segment-time", "20ms"}, args...)...)
	p.Await("Following", 1)
	return p
}

// followAnew is follow for a stream that needs a base. It waits until that is stored.
func (t *tool) followAnew(source string, args ...string) *process {
	p := t.follow(source, args...)
	p.Await("Backed up", 1)
	return p
}

// stop ends an archiver as systemd does.
func (p *process) stop() string {
	p.t.Helper()
	p.Signal(os.Interrupt)
	return p.ends(0, "")
}

// logged is a line of "backup log".
type logged struct {
	time         time.Time // zero if it has none
	position, db string
	words        []string // the command and its keys
}

func (t *tool) log(args ...string) (lines []logged) {
	t.Helper()
	return parseLog(t.runLog(args...).ends(0, "POSITION"))
}

func (t *tool) runLog(args ...string) *process {
	return t.run(append([]string{"backup", "log", t.store}, args...)...)
}

// parseLog leaves out the header and the notes.
func parseLog(out string) (lines []logged) {
	for line := range strings.Lines(out) {
		fields := strings.Fields(line)
		if at, err := time.Parse(time.RFC3339, fields[0]); err == nil || fields[0] == "-" {
			lines = append(lines, logged{at, fields[1], fields[2], fields[3:]})
		}
	}
	return lines
}

// awaitArchived waits until the archive has a write to a key, with a timestamp after it.
func (t *tool) awaitArchived(key string) (line logged) {
	t.Helper()
	harness.Await(t, "a segment with "+key, func() bool {
		p := t.runLog("--key", key)
		_ = p.Cmd.Wait() // fails until there is a segment, and after a gap
		if lines := parseLog(p.Output()); len(lines) > 0 {
			line = lines[0]
		}
		return !line.time.IsZero()
	})
	return line
}

// segments returns the files of all segments in a folder, in order.
func (t *tool) segments() []string {
	files, err := filepath.Glob(filepath.Join(t.store, "stream-*", "*.zst"))
	testkit.NoError(t, err)
	return files
}

// step is one transaction of a model. It writes to two databases, in ways that show if it is lost, repeated or torn.
type step struct {
	before *step // nil for the first
	number int   // unique, also across forks
	sent   time.Time
}

const stepDatabases = 3

func (s *step) key() string { return "step:" + strconv.Itoa(s.number) }

func (s *step) db() string { return strconv.Itoa(s.number % stepDatabases) }

// data is what a naive server has after the step: the strings, by database and key.
func (s *step) data() map[string]string {
	if s == nil {
		return map[string]string{}
	}
	data := s.before.data()
	data[s.db()+" "+s.key()] = "done"
	data[s.db()+" trail"] += s.key()
	if s.before != nil {
		delete(data, s.before.db()+" "+s.before.key())
	}
	return data
}

// model writes steps, and checks restores against them.
type model struct {
	*tool
	random *rng.Source
	steps  map[string]*step // by key
	last   *step            // the latest step that the server has applied
}

func newModel(t *tool) *model {
	seed := uint64(1)
	if testkit.All() {
		seed = rng.NewRandom().Uint64()
	}
	t.Logf("seed %d", seed)
	return &model{tool: t, random: rng.New(seed), steps: map[string]*step{}}
}

func (m *model) draw(below int) int { return int(m.random.Uint64n(uint64(below))) }

// write makes some steps.
func (m *model) write(n *harness.Node, count int) {
	m.Helper()
	for range count {
		s := &step{before: m.last, number: len(m.steps), sent: time.Now()}
		n.Run("MULTI")
		if s.before != nil { // the stream has still selected that database, also in a new segment
			n.Run("SELECT %s", s.before.db())
			n.Run("DEL %s", s.before.key())
		}
		n.Run("SELECT %s", s.db())
		n.Run("SET %s done", s.key())
		n.Run("APPEND trail %s", s.key())
		n.Run("SELECT 0")
		n.Run("EXEC")
		m.steps[s.key()], m.last = s, s
	}
}

// compare restores into a server, and returns how that differs from the data after a step.
func (m *model) compare(spare *harness.Node, want *step, args ...string) error {
	m.Helper()
	m.restore(append(args, "--target", spare.Addr, "--replace")...).ends(0, "Restored")
	got := map[string]string{}
	for db := range stepDatabases {
		spare.Run("SELECT %d", db)
		for _, key := range spare.Do("KEYS", "*").Elems {
			got[fmt.Sprint(db, " ", key.Text)] = spare.Do("GET", key.Text).Text
		}
	}
	if !maps.Equal(got, want.data()) {
		return fmt.Errorf("restore %q:\n got %v\nwant %v", args, got, want.data())
	}
	return nil
}

// check restores to the end, and to random positions and times. It needs all steps in the archive, each after a base.
func (m *model) check(restores int) {
	m.Helper()
	lines := m.log("--command", "set", "--key", "step:*")
	if len(lines) != len(m.steps) {
		m.Fatalf("the log has %d of %d steps", len(lines), len(m.steps))
	}
	for i, line := range lines {
		s := m.steps[line.words[1]]
		if s.number != i || line.time.Before(s.sent.Truncate(time.Millisecond)) {
			m.Fatalf("line %d is %v, and that step was sent at %v", i, line, s.sent)
		}
	}

	spare := harness.Sigrun.Start(m)
	err := m.compare(spare, m.last)
	for range restores {
		line := lines[m.draw(len(lines))]
		err = errors.Join(err, m.compare(spare, m.steps[line.words[1]].before, "--before", line.position))

		// The first steps may have no timestamp between the base and themselves.
		first := slices.IndexFunc(lines, func(l logged) bool { return l.time.After(lines[0].time) })
		line = lines[first+m.draw(len(lines)-first)]
		until := line.time.Add(-time.Duration(m.draw(50)) * time.Millisecond)
		if late := slices.IndexFunc(lines, func(l logged) bool { return !l.time.Before(until) }); late > 0 {
			want := m.steps[lines[late].words[1]].before
			err = errors.Join(err, m.compare(spare, want, "--until", until.Format(time.RFC3339Nano)))
		}
	}
	testkit.NoError(m, err)
}

// writeAndWait makes a random number of steps, and waits until they are in the archive.
func (m *model) writeAndWait(n *harness.Node) logged {
	m.Helper()
	m.write(n, 2+m.draw(20))
	return m.awaitArchived(m.last.key())
}
