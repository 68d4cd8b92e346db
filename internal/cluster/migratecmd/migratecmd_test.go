package migratecmd_test

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/internal/testkit/scripttest"
)

// conversation is the commands for the source. TARGET stands for the host and the port of a
// server that wants the password "sec".
const conversation = `SET a 1
SET b 2 PX 1000000
RPUSH l x y
MIGRATE TARGET a 0 60000
MIGRATE TARGET nokey 0 60000
MIGRATE TARGET a 0 60000 AUTH bad
EXISTS a
MIGRATE TARGET a 0 60000 AUTH sec
EXISTS a
MIGRATE TARGET a 0 60000 AUTH bad
SET a 2
MIGRATE TARGET a 0 60000 AUTH sec
MIGRATE TARGET a 0 60000 COPY REPLACE AUTH2 default sec
EXISTS a
MIGRATE TARGET "" 0 60000 REPLACE AUTH sec KEYS a b nokey
EXISTS a b
SET a 5
SET b 7
MIGRATE TARGET "" 3 60000 AUTH sec KEYS a l
MIGRATE TARGET "" 0 60000 AUTH sec KEYS l b
SET a 5
MIGRATE TARGET x 0 60000 AUTH sec KEYS a b
MIGRATE TARGET "" 0 60000 AUTH sec KEYS
MIGRATE TARGET "" 0 60000 AUTH sec
MIGRATE TARGET a 99 60000 AUTH sec
EXISTS a
MIGRATE 127.0.0.1 1 a 0 1000
MIGRATE 127.0.0.1 port a 0 1000
MIGRATE nohost.invalid 1 a 0 1000
MIGRATE TARGET a b 1000
MIGRATE TARGET a 0 x
MIGRATE TARGET a 0 100 AUTH
MIGRATE TARGET a 0 100 AUTH2 x
MIGRATE TARGET a 0 100 COPY nothing
MIGRATE TARGET a 0 100 KEYS
MULTI
MIGRATE TARGET a 0 -1 AUTH sec REPLACE
EXISTS a
EXEC
DBSIZE`

func TestScripts(t *testing.T) { scripttest.Run(t, "testdata/*.txt") }

// TestLikeValkey has a real server and ours send the same keys, and compares their
// replies and what the targets then hold.
func TestLikeValkey(t *testing.T) {
	type outcome struct{ replies, data string }
	talk := func(source *testkit.Server) (o outcome) {
		target := testkit.StartPeer(t, "--requirepass", "sec", "--enable-debug-command", "yes")
		host, port, err := net.SplitHostPort(target.Addr)
		testkit.NoError(t, err)
		c := source.Dial(t)
		for line := range strings.Lines(conversation) {
			args, err := testkit.SplitArgs(strings.ReplaceAll(line, "TARGET", host+" "+port))
			testkit.NoError(t, err)
			o.replies += line + c.Do(args...).String() + "\n"
		}
		there := target.Dial(t)
		there.MustDo("AUTH", "sec")
		o.data = there.MustDo("DEBUG", "DIGEST").Text
		if ttl := there.MustDo("PTTL", "b").Int(); ttl != -2 {
			t.Errorf("PTTL of b, which is in another database = %d, want -2", ttl)
		}
		return o
	}
	want, got := talk(testkit.StartPeer(t)), talk(testkit.StartSigrun(t))
	if got != want {
		t.Errorf("valkey:\n%s%s\nsigrun:\n%s%s", want.replies, want.data, got.replies, got.data)
	}
}

// target is a fake server. The test reads its requests and writes its replies.
type target struct {
	t    *testing.T
	l    net.Listener
	conn net.Conn
	in   *bufio.Reader
}

func newTarget(t *testing.T) *target {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.NoError(t, err)
	f := &target{t: t, l: l}
	t.Cleanup(func() {
		_ = l.Close()
		if f.conn != nil {
			_ = f.conn.Close()
		}
	})
	return f
}

func (f *target) accept() {
	f.t.Helper()
	conn, err := f.l.Accept()
	testkit.NoError(f.t, err)
	f.conn, f.in = conn, bufio.NewReader(conn)
}

// next is the next request.
func (f *target) next() (args []string) {
	f.t.Helper()
	line := func() string {
		s, err := f.in.ReadString('\n')
		testkit.NoError(f.t, err)
		return strings.TrimSuffix(s, "\r\n")
	}
	n, err := strconv.Atoi(strings.TrimPrefix(line(), "*"))
	testkit.NoError(f.t, err)
	for range n {
		size, err := strconv.Atoi(strings.TrimPrefix(line(), "$"))
		testkit.NoError(f.t, err)
		b := make([]byte, size+2)
		_, err = io.ReadFull(f.in, b)
		testkit.NoError(f.t, err)
		args = append(args, string(b[:size]))
	}
	return args
}

func (f *target) say(s string) {
	f.t.Helper()
	_, err := io.WriteString(f.conn, s)
	testkit.NoError(f.t, err)
}

// migrate has c send a MIGRATE of key to f, and reads no reply.
func (f *target) migrate(c *testkit.Client, key string, timeout time.Duration) {
	f.t.Helper()
	host, port, err := net.SplitHostPort(f.l.Addr().String())
	testkit.NoError(f.t, err)
	c.Send("MIGRATE", host, port, key, "0", fmt.Sprint(timeout.Milliseconds()))
}

// Valkey keeps the key too, because it cannot answer itself before the timeout.
func TestMigrationToItselfKeepsTheKey(t *testing.T) {
	s := testkit.StartSigrun(t)
	c, port := s.Dial(t), strconv.Itoa(s.Port)
	c.MustDo("SET", "k", "v")
	if reply := c.Do("MIGRATE", "127.0.0.1", port, "k", "0", "60000", "REPLACE"); !reply.IsError() {
		t.Errorf("MIGRATE to the same server and database = %v, want an error", reply)
	}
	if got := c.Do("GET", "k"); got.Text != "v" {
		t.Fatalf("GET k = %v, want v", got)
	}

	c.MustDo("RESTORE", "k", "0", c.MustDo("DUMP", "k").Text, "REPLACE")
	c.MustDo("MIGRATE", "127.0.0.1", port, "k", "1", "60000", "REPLACE")
	c.MustDo("SELECT", "1")
	if got := c.Do("GET", "k"); got.Text != "v" {
		t.Errorf("GET k in database 1 = %v, want v", got)
	}
}

func TestOthersMayRestoreAKeyThatIsOnItsWay(t *testing.T) {
	source := testkit.StartSigrun(t)
	f, other := newTarget(t), source.Dial(t)
	other.MustDo("MSET", "k", "old", "template", "new")
	f.migrate(source.Dial(t), "k", time.Minute)
	f.accept()
	other.MustDo("RESTORE", "k", "0", other.MustDo("DUMP", "template").Text, "REPLACE")
}

// TestOthersGoOn checks that other clients are served while a target takes its time, and that what
// they change is sent again.
func TestOthersGoOn(t *testing.T) {
	source := testkit.StartSigrun(t, "--io-threads", "1")
	f, c, other := newTarget(t), source.Dial(t), source.Dial(t)
	other.MustDo("SET", "k", "old")
	f.migrate(c, "k", time.Minute)
	f.accept()
	if first := f.next(); first[0] != "SELECT" {
		t.Fatalf("first request = %q, want SELECT", first)
	}
	sent := f.next()
	if sent[0] != "RESTORE" || sent[1] != "k" || len(sent) != 4 {
		t.Fatalf("request = %q, want RESTORE k ttl payload", sent)
	}
	for round, v := range []string{"newer", "newest"} {
		other.MustDo("SET", "k", v)
		if round == 0 {
			f.say("+OK\r\n") // the reply to SELECT
		}
		f.say("+OK\r\n")
		again := f.next()
		if len(again) != 5 || again[4] != "REPLACE" || again[3] == sent[3] {
			t.Fatalf("got %q after %q, want a new payload with REPLACE", again, sent)
		}
		sent = again
	}
	f.say("+OK\r\n")
	if r, err := c.Receive(); err != nil || r.Text != "OK" {
		t.Fatalf("MIGRATE = %v, %v, want OK", r, err)
	}
	if n := other.MustDo("EXISTS", "k").Int(); n != 0 {
		t.Errorf("EXISTS k after MIGRATE = %d, want 0", n)
	}
}

// TestOnlyAnOKDeletesTheKey answers SELECT and RESTORE in ways that must leave the key here.
func TestOnlyAnOKDeletesTheKey(t *testing.T) {
	const refused, unreadable = "ERR Target instance replied with error: ", "IOERR error or timeout reading"
	c := testkit.StartSigrun(t).Dial(t)
	c.MustDo("SET", "k", "v")
	for _, test := range []struct{ replies, want string }{
		{"+OK\r\n-BUSYKEY exists\r\n", refused + "BUSYKEY exists"},
		{"-ERR no such database\r\n+OK\r\n", refused + "ERR no such database"},
		{"+OK\r\n:1\r\n", unreadable},
		{"+OK\r\n+" + strings.Repeat("x", 24<<10) + "\r\n", unreadable},
	} {
		f := newTarget(t)
		f.migrate(c, "k", time.Minute)
		f.accept()
		f.next()
		f.next()
		_, _ = io.WriteString(f.conn, test.replies) // the source may hang up before the end

		reply, err := c.Receive()
		if err != nil || !strings.HasPrefix(reply.Text, test.want) || c.MustDo("EXISTS", "k").Int() != 1 {
			t.Errorf("after %.40q: got %v, %v, want %q and the key kept", test.replies, reply, err, test.want)
		}
	}
}

// TestOlderVersionsAreTriedInTurn has a target that reads only RDB version 10, as Redis 7.0 does.
func TestOlderVersionsAreTriedInTurn(t *testing.T) {
	source := testkit.StartSigrun(t)
	f, c := newTarget(t), source.Dial(t)
	c.MustDo("MSET", "first", "v", "second", "v")

	// versionsUntilStored plays the target for one key. A payload ends with its version and a checksum.
	versionsUntilStored := func() (versions []uint16) {
		for {
			payload := []byte(f.next()[3])
			version := binary.LittleEndian.Uint16(payload[len(payload)-10:])
			versions = append(versions, version)
			if version <= 10 {
				f.say("+OK\r\n")
				return versions
			}
			f.say("-ERR DUMP payload version or checksum are wrong\r\n")
		}
	}
	for _, test := range []struct {
		key  string
		want []uint16
	}{{"first", []uint16{80, 14, 13, 12, 11, 10}}, {"second", []uint16{10}}} {
		f.migrate(c, test.key, time.Minute)
		if f.conn == nil {
			f.accept()
			f.next()
			f.say("+OK\r\n") // the reply to SELECT
		}
		got := versionsUntilStored()
		if reply, err := c.Receive(); err != nil || !reply.IsOK() || !slices.Equal(got, test.want) {
			t.Fatalf("%s: sent RDB versions %v, reply %v, %v, want %v and OK", test.key, got, reply, err, test.want)
		}
	}
	source.WaitLog("reads only RDB version 10")
}

// TestDeadTarget checks that a key stays if the target never answers.
func TestDeadTarget(t *testing.T) {
	source := testkit.StartSigrun(t)
	f, c := newTarget(t), source.Dial(t)
	c.MustDo("SET", "k", "v")
	// On a busy machine the time may be over before MIGRATE has connected. The key must stay then too.
	testkit.Eventually(t, "a timeout while waiting for the answer", func() bool {
		f.migrate(c, "k", 50*time.Millisecond)
		r, err := c.Receive()
		if err != nil || !strings.HasPrefix(r.Text, "IOERR error or timeout ") {
			t.Fatalf("got %s, %v; want a timeout", r, err)
		}
		return r.Text == "IOERR error or timeout reading to target instance"
	})
	if n := c.MustDo("EXISTS", "k").Int(); n != 1 {
		t.Errorf("EXISTS k after a timeout = %d, want 1", n)
	}
}

// TestConnectionIsKept checks that the next request uses the same connection, or a new one if the
// target has closed that.
func TestConnectionIsKept(t *testing.T) {
	source := testkit.StartSigrun(t, "--appendonly", "yes")
	f, c := newTarget(t), source.Dial(t)
	for i, lost := range []bool{false, false, true} {
		c.MustDo("SET", "k", "v")
		if lost {
			testkit.NoError(t, f.conn.Close())
		}
		f.migrate(c, "k", time.Minute)
		if i == 0 || lost {
			f.accept()
			f.next()
			f.say("+OK\r\n")
		}
		if r := f.next(); r[0] != "RESTORE" {
			t.Errorf("request = %q, want RESTORE", r)
		}
		f.say("+OK\r\n")
		if r, err := c.Receive(); err != nil || r.Text != "OK" {
			t.Fatalf("MIGRATE = %v, %v, want OK", r, err)
		}
	}
	c.MustDo("DEBUG", "LOADAOF")
	if n := c.MustDo("EXISTS", "k").Int(); n != 0 {
		t.Error("the AOF does not know that the key has gone")
	}
}

func TestKeptConnectionOfAUserWhoIsOff(t *testing.T) {
	source, target := testkit.StartSigrun(t).Dial(t), testkit.StartSigrun(t)
	admin := target.Dial(t)
	admin.MustDo("ACL", "SETUSER", "mover", "on", ">m", "+@all", "~*")
	admin.MustDo("CONFIG", "SET", "requirepass", "secret")
	admin.MustDo("AUTH", "secret")
	host, port, err := net.SplitHostPort(target.Addr)
	testkit.NoError(t, err)
	source.MustDo("MSET", "a", "1", "b", "2")
	source.MustDo("MIGRATE", host, port, "a", "0", "60000", "AUTH2", "mover", "m")
	admin.MustDo("ACL", "SETUSER", "mover", "off")
	refused := source.Do("MIGRATE", host, port, "b", "0", "60000", "AUTH2", "mover", "m").IsError()
	if stored := admin.MustDo("EXISTS", "b").Int() == 1; stored || !refused {
		t.Errorf("MIGRATE as a disabled user: stored %v, refused %v, want false, true", stored, refused)
	}
}

func TestInfoCountsKeptConnection(t *testing.T) {
	c := testkit.StartSigrun(t).Dial(t)
	host, port, err := net.SplitHostPort(testkit.StartSigrun(t).Addr)
	testkit.NoError(t, err)
	c.MustDo("SET", "k", "v")
	testkit.Eventually(t, "INFO to show the connection before it times out", func() bool {
		c.MustDo("MIGRATE", host, port, "k", "0", "60000", "COPY", "REPLACE")
		return strings.Contains(c.MustDo("INFO", "stats").Text, "migrate_cached_sockets:1\r")
	})
}
