package server

import (
	"fmt"
	"net"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/netio"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

const (
	serverFull = "ERR max number of clients reached"
	userFull   = serverFull + " for this user (user-maxclients)"
	tooLarge   = "ERR argument exceeds maximum allowed size (user-max-bulk-len)"
)

// addUsers creates users who may do everything, with the password "pw".
func (r *slowRig) addUsers(names ...string) {
	for _, name := range names {
		r.look.MustDo("ACL", "SETUSER", name, "on", ">pw", "+@all", "~*", "&*")
	}
}

func (r *slowRig) as(user string) *testkit.Client {
	r.t.Helper()
	c := r.dial()
	c.MustDo("AUTH", user, "pw")
	return c
}

func (r *slowRig) limit(setting, pairs string) { r.look.MustDo("CONFIG", "SET", setting, pairs) }

// account returns the line of a user in INFO users, or nil.
func (r *slowRig) account(user string) testkit.Info {
	info := r.look.ReadInfo("users")
	for name := range info {
		if line := info.Parts(name); line["name"] == user {
			return line
		}
	}
	return nil
}

// awaitAccount waits until a user's line has fields such as "commands=1".
func (r *slowRig) awaitAccount(user, fields string) {
	r.t.Helper()
	testkit.Eventually(r.t, user+" with "+fields, func() bool {
		line := r.account(user)
		return !slices.ContainsFunc(strings.Fields(fields), func(field string) bool {
			name, want, _ := strings.Cut(field, "=")
			return line[name] != want
		})
	})
}

// replies checks the texts of the next replies of c.
func replies(t *testing.T, c *testkit.Client, want ...string) {
	t.Helper()
	for i, text := range want {
		if got, err := c.Receive(); err != nil || got.Text != text {
			t.Fatalf("reply %d is %.80v (error %v), want %q", i, got, err, text)
		}
	}
}

// turnedAway checks that c gets an error, and then the end of its connection.
func turnedAway(t *testing.T, c *testkit.Client, want string) {
	t.Helper()
	if got := string(c.ReadAll()); got != "-"+want+"\r\n" {
		t.Fatalf("received %q, want only the error %q", got, want)
	}
	c.Close()
}

func TestUserCountsOutlastConnections(t *testing.T) {
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		const name, escaped = "a,b=c:é", "a%2Cb%3Dc%3A%C3%A9"
		r.addUsers(name)
		lines := [][]string{{"AUTH", name, "pw"}, {"SET", "k", "v"}, {"EVAL", "return redis.call('get','k')", "0"}}
		in, out := 0, 3*len("+OK\r\n+OK\r\n$1\r\nv\r\n")
		for step := range 3 {
			c := r.dial()
			for _, line := range lines {
				c.MustDo(line...)
				in += len(testkit.AppendCommand(nil, line...))
				r.shuffle(step)
			}
			c.Close()
		}
		r.awaitAccount(escaped, fmt.Sprintf(
			"connections=0 total_connections=3 commands=12 net_input_bytes=%d net_output_bytes=%d", in, out))
		r.awaitAccount("default", "connections=1 total_connections=1")

		c := r.as(name)
		r.look.MustDo("CONFIG", "RESETSTAT")
		r.awaitAccount(escaped, "connections=1 total_connections=0 commands=0 cpu_usec=0")
		c.MustDo("DEBUG", "SLEEP", "0.002")
		if spent := r.account(escaped).Int(t, "cpu_usec"); spent < 2000 {
			t.Errorf("cpu_usec = %d after a command of 2 ms", spent)
		}
		r.look.MustDo("ACL", "DELUSER", name)
		if line := r.account(escaped); line != nil {
			t.Errorf("a deleted user still has %v", line)
		}
	})
}

func TestQuickCommandsCountAsTheirUsersTime(t *testing.T) {
	r := startSlow(t, netio.DriverAuto, 1)
	r.addUsers("shop")
	c := r.as("shop")
	c.MustDo("GET", "k") // the first call is timed on its own
	r.look.MustDo("CONFIG", "RESETSTAT")
	c.Pipeline(slices.Repeat([][]string{{"GET", "k"}}, 5000)...)
	want := r.look.ReadInfo("commandstats").Parts("cmdstat_get")["usec"]
	if got := r.account("shop")["cpu_usec"]; got != want || got == "0" {
		t.Errorf("cpu_usec = %s, want the %s of its commands, and more than 0", got, want)
	}
}

func TestUserMaxClients(t *testing.T) {
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		r.awaitAccount("shop", "maxclients=2 connections=0") // the limit is there before its user
		r.addUsers("shop", "mail")
		a, b := r.as("shop"), r.as("shop")
		for _, login := range []string{"AUTH shop pw", "HELLO 3 AUTH shop pw"} {
			c := r.dial()
			send(t, c, login, "SET refused 1")
			turnedAway(t, c, userFull)
		}
		r.await("connected_clients", 3)
		r.awaitAccount("shop", "connections=2 total_connections=2 rejected_connections=2")

		r.limit("user-maxclients", "shop 1 default 1")
		a.MustDo("AUTH", "shop", "pw") // it has its place already
		b.MustDo("AUTH", "mail", "pw")
		r.as("mail").MustDo("PING") // being default at first does not count
		send(t, a, "RESET", "SET refused 1")
		replies(t, a, "RESET")
		turnedAway(t, a, userFull)
		r.as("shop")

		operator := r.dial()
		operator.MustDo("AUTH", "default", "any")
		operator.MustDo("CONFIG", "SET", "user-maxclients", "default 0")
		if n := operator.MustDo("EXISTS", "refused").Int(); n != 0 {
			t.Error("a refused connection has run a command")
		}
	}, "user-maxclients", "shop 2")
}

func TestUserMaxClientsByCertificate(t *testing.T) {
	s := secure(t, "tls-auth-clients-user", "CN", "user-maxclients", "alice 1")
	testkit.Dial(t, s.plain).MustDo("ACL", "SETUSER", "alice", "on", "+ping")
	alice := s.ca.Client(&testkit.Cert{Name: "alice"})
	s.dial(alice).MustDo("PING")
	turnedAway(t, s.dial(alice), userFull)
}

func TestSilentConnectionsGiveWay(t *testing.T) {
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		r.addUsers("shop", "mail")
		var silent []*testkit.Client
		for i := range 4 {
			silent = append(silent, r.dial())
			r.await("connected_clients", 2+i)
		}
		turnedAway(t, r.dial(), serverFull) // no user has a limit
		r.limit("user-maxclients", "shop 1")
		silent[0].MustDo("AUTH", "shop", "pw")
		for _, oldest := range silent[1:] {
			r.as("mail")
			turnedAway(t, oldest, serverFull)
		}
		turnedAway(t, r.dial(), serverFull)
		silent[0].MustDo("PING")
		r.await("connected_clients", 5)
	}, "maxclients", "5")
}

func TestReservedClients(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has 127.0.0.2 by default")
	}
	r := startSlow(t, netio.DriverAuto, 2, "maxclients", "4", "maxclients-reserved", "2")
	administrator := func() *testkit.Client {
		conn, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}}).Dial("tcp4", r.addr)
		testkit.NoError(t, err)
		c := testkit.NewClient(t, conn)
		t.Cleanup(c.Close)
		return c
	}
	r.addUsers("ops")
	r.as("ops")
	third := r.dial()
	third.MustDo("PING") // without subnets nothing is reserved
	third.Close()
	r.await("connected_clients", 2)
	if reply := r.look.Do("CONFIG", "SET", "priority-subnets", "127.0.0.2/33"); !reply.IsError() {
		t.Errorf("a wrong subnet gives %v, want an error", reply)
	}
	r.limit("priority-subnets", "::1, 127.0.0.2/31")
	turnedAway(t, r.dial(), serverFull)

	first, second := administrator(), administrator()
	first.MustDo("PING")
	r.limit("user-maxclients", "ops 1")
	second.MustDo("AUTH", "ops", "pw")
	second.MustDo("CLIENT", "LIST")
	turnedAway(t, administrator(), serverFull)
	r.await("connected_priority_clients", 2)
	r.await("rejected_priority_connections", 1)
	send(t, second, "GET k")
	turnedAway(t, second, userFull)
	r.await("connected_priority_clients", 1)
}

// debtScript calls so many commands that a user with one a second has to wait for longer than any test.
const debtScript = "for i = 1, 5000 do redis.call('incr', 'calls') end"

func TestOnlyTheUserInDebtWaits(t *testing.T) {
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		r.addUsers("shop", "mail")
		clients := []*testkit.Client{r.as("shop"), r.as("shop"), r.as("shop"), r.as("shop")}
		r.limit("user-max-commands-per-second", "shop 1")
		clients[0].MustDo("EVAL", debtScript, "0")
		for i, c := range clients {
			send(t, c, "INCR n", "PING")
			r.shuffle(i)
		}
		r.await("sigrun_parked_clients", 4)
		clients[0].Close() // its commands still have to run
		r.look.MustDo("CLIENT", "KILL", "ADDR", clients[1].Conn().LocalAddr().String())
		if got := r.as("mail").MustDo("MGET", "calls", "n").Texts(); !slices.Equal(got, []string{"5000", ""}) {
			t.Fatalf("MGET = %q, want a whole script and nothing after it", got)
		}
		r.as("shop").MustDo("CONFIG", "SET", "user-max-commands-per-second", "shop 1000")
		for _, c := range clients[2:] {
			_, err := c.Receive()
			testkit.NoError(t, err)
			replies(t, c, "PONG")
		}
		testkit.Eventually(t, "the commands of all but the killed client", func() bool {
			return r.look.MustDo("GET", "n").Text == "3"
		})
		if line := r.account("shop"); line.Int(t, "delays") < 4 || line.Int(t, "delay_usec") == 0 {
			t.Errorf("the account is %v, want at least 4 delays and their time", line)
		}
	})
}

func TestSlowedUserCannotFillTheServer(t *testing.T) {
	r := startSlow(t, netio.DriverAuto, 1, "maxclients", "8", "user-max-commands-per-second", "shop 1")
	r.addUsers("shop", "mail")
	c := r.as("shop")
	c.MustDo("EVAL", debtScript, "0")
	for waiting := 1; ; waiting++ {
		send(t, c, "INCR n")
		r.await("sigrun_parked_clients", waiting)
		c.Close() // as after a timeout
		c = r.dial()
		if reply := c.Do("AUTH", "shop", "pw"); reply.IsError() {
			if reply.Text != userFull {
				t.Fatalf("login %d gets %s, want %q", waiting, reply, userFull)
			}
			break
		}
	}
	r.as("mail").MustDo("PING")

	r.limit("user-max-commands-per-second", "shop 0")
	r.await("sigrun_parked_clients", 0)
	r.awaitAccount("shop", "connections=0")
	r.as("shop").MustDo("PING")
}

// startStill starts a server whose time stands still, with the user shop.
func startStill(t *testing.T, settings ...string) (*slowRig, *clock.Manual) {
	manual := clock.NewManual(timeRigStart * 1000)
	s := startOn(t, vfs.NewMem(), manual, append([]string{"io-threads", "1"}, settings...)...)
	addr, err := s.ListenAt("tcp4", "127.0.0.1:0")
	testkit.NoError(t, err)
	base := &busyRig{Server: s, t: t, addr: addr}
	r := &slowRig{base, base.dial()}
	r.addUsers("shop")
	return r, manual
}

// TestWhatRatesCharge gives a user one token a second, and checks for how long some commands hold up the next one.
func TestWhatRatesCharge(t *testing.T) {
	const commands, bytes = "user-max-commands-per-second", "user-max-bytes-per-second"
	size := func(line string) int { return len(testkit.AppendCommand(nil, strings.Fields(line)...)) }
	for _, test := range []struct {
		setting, before, line, meanwhile string
		cost                             int
	}{
		{commands, "", "GET k", "", 1},
		{commands, "", "NOTHING", "", 1},
		{commands, "MULTI;GET k;GET k", "EXEC", "", 3},
		{commands, "", "BLPOP list 0", "RPUSH list x", 1},
		{bytes, "SET k value", "GET k", "", size("GET k") + len("$5\r\nvalue\r\n")},
		{bytes, "", "BLPOP l 0", "RPUSH l x", size("BLPOP l 0") + len("*2\r\n$1\r\nl\r\n$1\r\nx\r\n")},
	} {
		t.Run(test.setting+" "+test.line, func(t *testing.T) {
			r, manual := startStill(t)
			c := r.as("shop")
			for line := range strings.FieldsFuncSeq(test.before, func(r rune) bool { return r == ';' }) {
				c.MustDo(strings.Fields(line)...)
			}
			r.limit(test.setting, "shop 1")
			send(t, c, test.line)
			if test.meanwhile != "" {
				r.await("blocked_clients", 1)
				r.look.MustDo(strings.Fields(test.meanwhile)...)
			}
			_, err := c.Receive()
			testkit.NoError(t, err)
			send(t, c, "PING")
			r.await("sigrun_parked_clients", 1)
			wait := time.Duration(test.cost)*time.Second - 100*time.Millisecond // a tenth of a second was saved up
			manual.Advance(wait - time.Millisecond)
			r.look.MustDo("PING")
			r.await("sigrun_parked_clients", 1)
			manual.Advance(2 * time.Millisecond)
			replies(t, c, "PONG")
		})
	}
}

func TestMessagesAndReplicasAreNotSlowed(t *testing.T) {
	r, _ := startStill(t, "repl-diskless-sync", "no")
	subscriber, c, replica := r.as("shop"), r.as("shop"), r.as("shop")
	send(t, subscriber, "SUBSCRIBE news")
	_, err := subscriber.Receive()
	testkit.NoError(t, err)
	r.limit("user-max-bytes-per-second", "shop 1000")
	r.look.MustDo("PUBLISH", "news", strings.Repeat("x", 10_000))
	_, err = subscriber.Receive()
	testkit.NoError(t, err)
	c.MustDo("ECHO", strings.Repeat("x", 10_000))
	send(t, replica, "PSYNC ? -1")
	r.await("connected_slaves", 1)
	r.awaitAccount("shop", "connections=2 delays=0")
}

func TestUserMaxBulkLen(t *testing.T) {
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		r.addUsers("shop")
		for _, size := range []int{101, 20_000, 3 << 20} {
			c, large := r.dial(), strings.Repeat("x", size)
			r.look.MustDo("FLUSHALL")
			testkit.NoError(t, c.TrySend([][]string{
				{"AUTH", "shop", "pw"}, {"INCR", "n"}, {"MSET", "a", large, "b", large, "c", ""}, {"INCR", "n"},
				{"MULTI"}, {"INCR", "n"}, {"SET", "a", large}, {"EXEC"}, {"SET", "fits", large[:100]}, {"DBSIZE"},
			}...))
			replies(t, c, "OK", "1", tooLarge, "2", "OK", "QUEUED", tooLarge,
				"EXECABORT Transaction discarded because of previous errors.", "OK", "2")
		}

		c := r.as("shop")
		testkit.NoError(t, c.SendRaw([]byte("SET k "+strings.Repeat("x", 101)+"\r\n")))
		replies(t, c, tooLarge)
		const tooLong = "ERR string exceeds maximum allowed size (user-max-bulk-len)"
		r.look.MustDo("SETRANGE", "old", "200", "x")
		send(t, c, "APPEND fits x", "SETRANGE k 100 x", "SETBIT k 800 1", "SETBIT k 799 1", "SETRANGE old 150 x")
		replies(t, c, tooLong, tooLong, tooLong, "0", "201")

		r.limit("user-max-bulk-len", "shop 1")
		r.as("shop").MustDo("CONFIG", "SET", "user-max-bulk-len", "shop 0")
		c.MustDo("APPEND", "fits", "more")
	}, "user-max-bulk-len", "shop 100")
}

func TestLargeArgumentIsNotKept(t *testing.T) {
	// Reading the argument would close the client at its query buffer limit.
	r := startSlow(t, netio.DriverAuto, 1, "user-max-bulk-len", "default 1kb", "client-query-buffer-limit", "1mb")
	const size = 8 << 20
	c := r.dial()
	testkit.NoError(t, c.TrySend([]string{"SET", "k", strings.Repeat("x", size), "EX", "1"}, []string{"PING"}))
	replies(t, c, tooLarge, "PONG")
	testkit.NoError(t, c.SendRaw([]byte("*2\r\n$4\r\nECHO\r\n$"+strconv.Itoa(size)+"\r\n"+strings.Repeat("x", size+2))))
	turnedAway(t, c, "ERR Protocol error: invalid CRLF in request")
}

// TestOtherWaitsEarnNoTurn matters for a user whose every request waits for something else, such as the disk tier.
func TestOtherWaitsEarnNoTurn(t *testing.T) {
	r, _ := startStill(t, "user-max-commands-per-second", "shop 1000")
	writer, reader := r.as("shop"), r.as("shop")
	r.look.MustDo("CLIENT", "PAUSE", "1000", "WRITE")
	send(t, writer, "INCR n", "INCR n")
	r.await("blocked_clients", 1)
	reader.MustDo("EVAL_RO", "for i = 1, 5000 do redis.call('get', 'n') end", "0")
	r.look.MustDo("CLIENT", "UNPAUSE")
	replies(t, writer, "1")
	if n := r.look.MustDo("GET", "n").Text; n != "1" {
		t.Errorf("%s commands have run in debt, want only the one that was admitted before", n)
	}
}

// Time stands still, so the user stays in turns once it has used a tenth of what it can save up.
func TestSlowedWriterLeavesCompressionToTheBackground(t *testing.T) {
	r, _ := startStill(t, "user-max-commands-per-second", "shop 1000000",
		"database-maxmemory", "1 4mb", "value-compression", "auto")
	c := r.as("shop")
	c.MustDo("SELECT", "1")
	c.MustDo("EVAL_RO", "for i = 1, 11000 do redis.call('get', 'n') end", "0")
	for i := range 3000 { // three times the limit
		c.MustDo("SET", fmt.Sprint("page:", i), strings.Repeat(testkit.Noise(i, 200), 20))
	}
	if spent := r.look.ReadInfo("everything").Int(t, "sigrun_compression_foreground_usec"); spent > 0 {
		t.Errorf("the loop has compressed for %d µs, want it to serve the other users", spent)
	}
}
