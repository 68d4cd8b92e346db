package faults

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/robustness/disks"
)

const (
	// maxHeal is how long a server may take to mend what one failed call has broken.
	maxHeal = time.Minute
	// selfHeal is how long heal lets it try by itself, before it helps.
	selfHeal = 300 * time.Millisecond
	// lifeBytes is more than the files of any life take.
	lifeBytes = 64 << 20
)

// life is a scenario on one folder of data. Several servers work on it in turn, under faults. A last one, without
// faults, must then find all that they have promised.
type life struct {
	t        *testing.T
	dir      string
	args     []string // command-line arguments for every server
	p        *process
	written  int   // keys that may be there
	acked    []int // keys whose writes were acknowledged
	promised []int // the written keys that must survive
	logged   bool  // the AOF works, so an acknowledgement is a promise
}

func (l *life) path(name string) string { return filepath.Join(l.dir, name) }

func (l *life) file(name, content string) {
	testkit.NoError(l.t, os.MkdirAll(filepath.Dir(l.path(name)), 0o755))
	testkit.NoError(l.t, os.WriteFile(l.path(name), []byte(content), 0o644))
}

// start starts the next server, with the settings of all and more.
func (l *life) start(more ...string) (err error) {
	l.p, err = startProcess(l.t, l.dir, slices.Concat(l.args, more)...)
	return err
}

// do runs a command whose reply does not matter.
func (l *life) do(args ...string) error {
	_, err := l.p.do(args...)
	return err
}

// set writes n new keys.
func (l *life) set(n int) error {
	for range n {
		i := l.written
		l.written++
		reply, err := l.p.do("SET", fmt.Sprint("key:", i), fmt.Sprint("value:", i))
		if err != nil {
			return err
		}
		if reply.IsOK() {
			l.acked = append(l.acked, i)
			if l.logged {
				l.promised = append(l.promised, i)
			}
		}
	}
	return nil
}

// info waits until all fields of INFO are as wanted and reports whether they
// ever were.
func (l *life) info(limit time.Duration, want map[string]string) (bool, error) {
	for began := time.Now(); ; time.Sleep(2 * time.Millisecond) {
		reply, err := l.p.do("INFO", "persistence")
		if err != nil {
			return false, err
		}
		info := testkit.ParseInfo(reply.Text)
		good := true
		for name, value := range want {
			good = good && info[name] == value
		}
		if good || time.Since(began) >= limit {
			return good, nil
		}
	}
}

var (
	nothingRuns = map[string]string{
		"rdb_bgsave_in_progress": "0", "aof_rewrite_in_progress": "0", "aof_rewrite_scheduled": "0",
	}
	logged = map[string]string{
		"aof_enabled": "1", "aof_rewrite_in_progress": "0", "aof_rewrite_scheduled": "0",
		"aof_last_write_status": "ok", "aof_last_bgrewrite_status": "ok",
	}
)

// idle waits for the end of all jobs.
func (l *life) idle() error {
	good, err := l.info(maxHeal, nothingRuns)
	if err == nil && !good {
		return fmt.Errorf("a job does not come to its end")
	}
	return err
}

// heal waits until the append-only file is in order, helping as an operator
// would. Then all that was acknowledged is promised.
func (l *life) heal() error {
	for began := time.Now(); time.Since(began) < maxHeal; {
		good, err := l.info(selfHeal, logged)
		if err != nil {
			return err
		}
		if good {
			l.promised, l.logged = slices.Clone(l.acked), true
			return nil
		}
		if err := l.do("CONFIG", "SET", "appendonly", "yes"); err != nil {
			return err
		}
		if err := l.do("BGREWRITEAOF"); err != nil {
			return err
		}
	}
	return fmt.Errorf("the append-only file is not in order after %v", maxHeal)
}

// step is one thing that happens in a life.
type step = func() error

// starting, setting and sending are start, set and do as steps. A line has its arguments between spaces.
func (l *life) starting(more ...string) step { return func() error { return l.start(more...) } }
func (l *life) setting(n int) step           { return func() error { return l.set(n) } }
func (l *life) sending(line string) step {
	return func() error { return l.do(strings.Fields(line)...) }
}

// steps runs all steps until one fails. That the server has exited is no error.
func steps(all ...step) error {
	for _, step := range all {
		if err := step(); err != nil {
			if errors.Is(err, errExited) {
				return nil
			}
			return err
		}
	}
	return nil
}

// aofLife goes through all that an append-only file goes through.
func aofLife(l *life) error {
	do := l.sending
	set := l.setting(5)
	reload := func(word string) step {
		return func() error {
			reply, err := l.p.do("DEBUG", word)
			if reply.IsError() { // then the server has nothing, as upstream
				l.acked, l.promised = nil, nil
			}
			return err
		}
	}
	l.logged = true
	l.file("conf.d/one.conf", "hz 20\n")
	setDir := func() error { return l.do("CONFIG", "SET", "dir", l.dir) }
	stopPromising := func() error {
		l.logged = false
		return nil
	}
	err := steps(
		l.starting("--pidfile", l.path("pid"), "--logfile", l.path("log")),
		set, do("BGREWRITEAOF"), l.idle, set, do("BGREWRITEAOF"), set, l.idle, l.heal, set,
		do("BGSAVE"), l.idle,
		do("CONFIG SET maxmemory 100mb"), do("CONFIG REWRITE"), setDir,
		reload("RELOAD"), reload("LOADAOF"), set,
		do("CONFIG SET aof-use-rdb-preamble no"), do("BGREWRITEAOF"), set, l.idle, l.heal,
		stopPromising, do("CONFIG SET appendonly no"), set,
		do("CONFIG SET appendonly yes"), set, l.heal, set, l.heal,
		do("SHUTDOWN NOSAVE"),
	)
	if err != nil {
		return err
	}
	if l.p.c != nil && !l.p.Exited() {
		l.p.kill() // the shutdown has failed
	}
	return steps(l.starting(), set, l.heal, set, l.heal)
}

// snapshotLife has snapshots and nothing else. What is promised is what was
// acknowledged before a snapshot that succeeded.
func snapshotLife(l *life) error {
	set := l.setting(5)
	save := func() error {
		before := slices.Clone(l.acked)
		if err := l.do("BGSAVE"); err != nil {
			return err
		}
		if err := l.idle(); err != nil {
			return err
		}
		good, err := l.info(0, map[string]string{"rdb_last_bgsave_status": "ok"})
		if good {
			l.promised = before
		}
		return err
	}
	again := l.starting()
	l.file("temp-999999.rdb", "left by a process that is gone")
	slowDown := l.sending("CONFIG SET rdb-key-save-delay 1000000")
	err := steps(again, set, save, set, save, slowDown, l.sending("BGSAVE"), l.sending("SHUTDOWN NOSAVE"))
	if err != nil {
		return err
	}
	l.p.kill()
	return steps(again, set, save)
}

// guardedLife has users in a file, a record of what they do, certificates and a Unix socket.
func guardedLife(l *life) error {
	ca := testkit.NewAuthority(l.t, testkit.Cert{Name: "authority"})
	cert, key := ca.Issue(testkit.Cert{Name: "server"})
	for name, content := range map[string][]byte{"cert": cert, "key": key, "trusted/ca": ca.PEM} {
		l.file(name, string(content))
	}
	l.file("users", "user default on nopass ~* &* +@all\nuser other on nopass ~o* +@all\n")
	l.logged = true
	do := l.sending
	set := l.setting(5)
	return steps(
		l.starting("--unixsocket", "socket", "--audit-file", "audit", "--audit-events", "write admin",
			"--tls-port", harness.FreePort(l.t), "--tls-cert-file", "cert", "--tls-key-file", "key",
			"--tls-ca-cert-dir", "trusted"),
		set, do("ACL SETUSER third on nopass"), do("ACL SAVE"), do("ACL LOAD"), set,
		do("CONFIG SET audit-file audit2"), set, do("SHUTDOWN NOSAVE"),
	)
}

// The beginning of an AOF, and a last command that is incomplete.
const (
	tornHead = "*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n"
	tornTail = "*3\r\n$3\r\nSET\r\n$3\r\nkey"
)

func setLine(i int) string {
	key, value := fmt.Sprint("key:", i), fmt.Sprint("value:", i)
	return fmt.Sprintf("*3\r\n$3\r\nSET\r\n$%d\r\n%s\r\n$%d\r\n%s\r\n", len(key), key, len(value), value)
}

// promise books the first n keys as acknowledged by an earlier server with an AOF.
func (l *life) promise(n int) {
	for i := range n {
		l.acked = append(l.acked, i)
	}
	l.written = n
	l.promised = slices.Clone(l.acked)
	l.logged = true
}

// wrote writes an append-only file of n keys with the given end.
func (l *life) wrote(name string, n int, tail string) {
	content := tornHead
	for i := range n {
		content += setLine(i)
	}
	l.promise(n)
	l.file(name, content+tail)
}

// adoptLife begins with a file from before there were manifests.
func adoptLife(l *life) error {
	l.wrote("appendonly.aof", 5, "")
	if err := steps(l.starting(), l.setting(2), l.heal); err != nil {
		return err
	}
	l.p.kill()
	return steps(l.starting(), l.setting(2), l.heal)
}

// bigLife has a base that is synced while it is being written.
func bigLife(l *life) error {
	populate := l.sending("DEBUG POPULATE 30000 big 200")
	return steps(l.starting(), l.setting(2), populate, l.sending("BGREWRITEAOF"), l.idle, l.heal)
}

const oneIncrement = "file appendonly.aof.1.incr.aof seq 1 type i\n"

// tornLife begins with a file that lacks its end, zerosLife with one that ends in zeros.
func tornLife(l *life) error { return l.tornWith(tornTail) }

func zerosLife(l *life) error { return l.tornWith(strings.Repeat("\x00", 100)) }

func (l *life) tornWith(tail string) error {
	l.wrote("appendonlydir/appendonly.aof.1.incr.aof", 5, tail)
	l.file("appendonlydir/appendonly.aof.manifest", oneIncrement)
	return steps(l.starting(), l.setting(2), l.heal)
}

// haltedLife begins with what is left by a process that ended during a rewrite: its
// writes go on in a second file.
func haltedLife(l *life) error {
	l.wrote("appendonlydir/appendonly.aof.1.incr.aof", 5, "")
	l.file("appendonlydir/appendonly.aof.2.incr.aof", tornHead)
	l.file("appendonlydir/appendonly.aof.manifest", oneIncrement+"file appendonly.aof.2.incr.aof seq 2 type i\n")
	return steps(l.starting(), l.setting(2), l.heal)
}

// seededLife begins with a snapshot and no append-only file. Later somebody puts the
// snapshot back.
func seededLife(l *life) error {
	const snapshot = "VALKEY080\x00\x05key:0\x07value:0\xff\x00\x00\x00\x00\x00\x00\x00\x00"
	l.promise(1)
	l.file("dump.rdb", snapshot)
	start, set := l.starting(), l.setting(2)
	putBack := func() error {
		l.p.kill()
		later := time.Now().Add(time.Hour)
		return os.Chtimes(l.path("dump.rdb"), later, later)
	}
	return steps(start, set, l.heal, set, l.heal, putBack, start, set, l.heal)
}

// toolLife has the tools mend and look at files.
func toolLife(l *life) error {
	l.wrote("appendonlydir/appendonly.aof.1.incr.aof", 5, "#TS:4000000000\r\n"+setLine(5)+tornTail)
	l.file("appendonlydir/appendonly.aof.manifest", oneIncrement)
	l.file("dump.rdb", "VALKEY080\xff\x00\x00\x00\x00\x00\x00\x00\x00")
	manifest := l.path("appendonlydir/appendonly.aof.manifest")
	for _, args := range [][]string{
		{"check-aof", manifest},
		{"check-aof", "--fix", manifest},
		{"check-aof", "--truncate-to-timestamp", "3000000000", manifest},
		{"check-rdb", manifest},
		{"check-rdb", l.path("dump.rdb"), "--stats", "--format", "json", "--output", l.path("figures")},
	} {
		cmd := exec.Command(testkit.SigrunBinary(l.t), args...)
		cmd.Stdin = strings.NewReader("y\n")
		out, err := cmd.CombinedOutput()
		if crashed(cmd.ProcessState, string(out)) {
			return fmt.Errorf("%v: %w\n%s", args, err, out)
		}
	}
	return nil
}

// lives are all of them, with the settings of their servers.
var lives = map[string]struct {
	run  func(l *life) error
	args []string
}{
	"always":   {aofLife, append([]string{"conf"}, mode("always")...)},
	"everysec": {aofLife, append([]string{"conf"}, mode("everysec")...)},
	"guarded":  {guardedLife, append(mode("always"), "--aclfile", "users")},
	"halted":   {haltedLife, mode("everysec")},
	"snapshot": {snapshotLife, []string{"--oom-score-adj", "yes"}},
	"adopt":    {adoptLife, mode("everysec")},
	"big":      {bigLife, append(mode("everysec"), "--rdbcompression", "no")},
	"seeded":   {seededLife, append(mode("everysec"), "--save", "3600 1")},
	"torn":     {tornLife, mode("everysec")},
	"zeros":    {zerosLife, mode("everysec")},
	"tools":    {toolLife, mode("everysec")},
}

// live runs the named life with faults, and then a server without them on its files. The error says what went wrong.
func live(t *testing.T, name string, faults ...fault) (*injection, error) {
	in := inject(t, faults...)
	defer noInjection()
	l := &life{t: t, dir: disks.QuickDir(t, lifeBytes), args: lives[name].args}
	l.file("conf", "include conf.d/*.conf\nmaxmemory 50mb\n")
	err := lives[name].run(l)
	if l.p != nil {
		l.p.kill()
	}
	noInjection()
	if err == nil {
		err = l.judge()
	}
	if err != nil {
		keep(t, func(w io.Writer) error { return l.report(w, in) })
	}
	return in, err
}

// judge starts a server without faults and looks for all that was promised.
func (l *life) judge() error {
	if l.p != nil && crashed(l.p.State(), l.p.Log()) {
		return fmt.Errorf("a crash: %v", l.p.State())
	}
	if err := l.start(); err != nil {
		return err
	}
	defer l.p.kill()
	if l.p.Exited() {
		return errors.New("it cannot be started any more")
	}
	for i := range l.written {
		reply, err := l.p.do("GET", fmt.Sprint("key:", i))
		if err != nil {
			return err
		}
		switch {
		case reply.Nil && slices.Contains(l.promised, i):
			return fmt.Errorf("key:%d is lost", i)
		case !reply.Nil && reply.Text != fmt.Sprint("value:", i):
			return fmt.Errorf("key:%d is %s", i, reply)
		}
	}
	return nil
}

// report writes the faults and the logs of a life that went wrong.
func (l *life) report(w io.Writer, in *injection) error {
	for _, path := range []string{in.hits, l.path("stdout.log"), l.path("log")} {
		text := strings.Join(lines(path), "\n")
		if _, err := fmt.Fprintf(w, "--- %s\n%s\n", filepath.Base(path), text); err != nil {
			return err
		}
	}
	return nil
}
