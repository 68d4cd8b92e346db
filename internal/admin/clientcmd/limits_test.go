package clientcmd_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sigrun/internal/testkit"
)

// bigGet returns the header of a GET whose key is size bytes long.
func bigGet(size int) []byte { return fmt.Appendf(nil, "*2\r\n$3\r\nGET\r\n$%d\r\n", size) }

// pour sends chunk repeatedly until the server closes the connection or the byte limit most is reached. It returns the
// bytes sent.
func pour(c *testkit.Client, chunk []byte, most int) (sent int) {
	for sent < most {
		if c.SendRaw(chunk) != nil {
			break
		}
		sent += len(chunk)
	}
	return sent
}

func TestQueryBufferLimit(t *testing.T) {
	s := testkit.StartSigrun(t, "--client-query-buffer-limit", "1mb")
	me := s.Dial(t)
	t.Run("argument", func(t *testing.T) {
		c := s.Dial(t)
		testkit.NoError(t, c.SendRaw(bigGet(100<<20)))
		if sent := pour(c, make([]byte, 64<<10), 50<<20); sent >= 50<<20 {
			t.Errorf("the server accepted %d bytes, want a disconnect before 50 MiB", sent)
		}
		c.ReadAll()
	})
	t.Run("transaction", func(t *testing.T) {
		c := s.Dial(t)
		want(t, c, "OK", "MULTI")
		set := testkit.AppendCommand(nil, "SET", "k", strings.Repeat("x", 64<<10))
		if sent := pour(c, set, 50<<20); sent >= 50<<20 {
			t.Errorf("the server accepted %d bytes, want a disconnect before 50 MiB", sent)
		}
		c.ReadAll()
	})
	t.Run("many commands", func(t *testing.T) {
		c := s.Dial(t)
		var all [][]string
		for range 100 {
			all = append(all, []string{"SET", "k", strings.Repeat("x", 100<<10)})
		}
		for _, r := range c.Pipeline(all...) {
			if !r.IsOK() {
				t.Fatalf("reply = %v, want OK", r)
			}
		}
	})
	testkit.Eventually(t, "both are counted", func() bool {
		return me.Info("client_query_buffer_limit_disconnections") == "2"
	})
	if n := strings.Count(s.Log(), "Closing client that reached max query buffer length: id="); n != 2 {
		t.Errorf("the log has %d lines about the query buffer limit, want 2", n)
	}
}

func TestOutputLimit(t *testing.T) {
	s := testkit.StartSigrun(t, "--client-output-buffer-limit", "normal 40mb 4mb 1")
	me := s.Dial(t)
	me.MustDo("SET", "big", strings.Repeat("x", 1<<20))
	get := testkit.AppendCommand(nil, "GET", "big")
	hard := s.Dial(t)
	pour(hard, get, 100*len(get))
	began := time.Now()
	soft := s.Dial(t)
	pour(soft, get, 25*len(get)) // the kernel buffers up to ten of the 25 replies
	// Neither client reads before both are closed: one that reads in time stays within the soft limit.
	testkit.Eventually(t, "both are closed", func() bool {
		return me.Info("client_output_buffer_limit_disconnections") == "2"
	})
	for name, c := range map[string]*testkit.Client{"hard": hard, "soft": soft} {
		if n := len(c.ReadAll()); n > 30<<20 {
			t.Errorf("%s: received %d bytes, want at most 30 MiB", name, n)
		}
	}
	t.Logf("both are closed after %v", time.Since(began))
	if n := me.InfoInt("client_output_buffer_limit_disconnections"); n == 0 {
		t.Error("client_output_buffer_limit_disconnections = 0, want more")
	}
	s.WaitLog("closed for overcoming of output buffer limits.")
}

// TestBeforeAuthentication checks the input and output limits of unauthenticated clients.
func TestBeforeAuthentication(t *testing.T) {
	s := testkit.StartSigrun(t, "--requirepass", "secret")
	me := s.Dial(t)
	want(t, me, "OK", "AUTH", "secret")
	for range 20 {
		c := s.Dial(t)
		pour(c, []byte(strings.Repeat("PING\r\n", 1000)), 64<<20)
		c.Close()
	}
	testkit.Eventually(t, "all are gone", func() bool { return me.Info("connected_clients") == "1" })
	if n := me.InfoInt("client_output_buffer_limit_disconnections"); n == 0 {
		t.Error("no unauthenticated client was disconnected for exceeding the output limit")
	}
	for _, in := range []string{"*11\r\n", "*2\r\n$4\r\nAUTH\r\n$16385\r\n"} {
		c := s.Dial(t)
		testkit.NoError(t, c.SendRaw([]byte(in)))
		if got := string(c.ReadAll()); !strings.HasPrefix(got, "-ERR Protocol error: unauthenticated ") {
			t.Errorf("reply to %q = %q, want the protocol error for unauthenticated clients", in, got)
		}
	}
}

func TestTimeout(t *testing.T) {
	s := testkit.StartSigrun(t)
	me, held, idle := named(t, s, "me"), named(t, s, "held"), named(t, s, "idle")
	me.Hello(3)
	me.Send("SUBSCRIBE", "channel") // a subscriber never times out
	_, err := me.ReceiveAny()
	testkit.NoError(t, err)
	want(t, me, "OK", "CLIENT", "PAUSE", "100000", "WRITE")
	held.Send("SET", "k", "v")
	testkit.Eventually(t, "the write to be held", func() bool { return me.Info("blocked_clients") == "1" })

	idle.MustDo("CONFIG", "SET", "timeout", "1")
	var left string
	testkit.Eventually(t, "the idle client to be closed", func() bool {
		left = me.MustDo("CLIENT", "LIST").Text
		return !strings.Contains(left, " name=idle ")
	})
	if !strings.Contains(left, " name=held ") {
		t.Errorf("the paused client is gone: %s", left)
	}
	idle.ReadAll()
}

func TestMaxClients(t *testing.T) {
	s := testkit.StartSigrun(t, "--maxclients", "3")
	// The test harness's own connection closes shortly after the server has answered it.
	me := s.Dial(t)
	testkit.Eventually(t, "alone", func() bool { return me.Info("connected_clients") == "1" })
	a, b := named(t, s, "a"), named(t, s, "b")
	for range 5 {
		if got := string(s.Dial(t).ReadAll()); got != "-ERR max number of clients reached\r\n" {
			t.Errorf("received %q, want the maxclients error", got)
		}
	}
	if n := me.Info("rejected_connections"); n != "5" {
		t.Errorf("rejected_connections = %s, want 5", n)
	}
	a.Close()
	testkit.Eventually(t, "a place", func() bool { return me.Info("connected_clients") == "2" })
	want(t, s.Dial(t), "PONG", "PING")
	want(t, me, "OK", "CONFIG", "SET", "maxclients", "1")
	want(t, b, "PONG", "PING")
}

func TestEviction(t *testing.T) {
	s := testkit.StartSigrun(t, "--maxmemory-clients", "4mb")
	me := named(t, s, "me")
	spared := named(t, s, "spared")
	want(t, spared, "OK", "CLIENT", "NO-EVICT", "ON")
	testkit.NoError(t, spared.SendRaw(append(bigGet(3<<20), make([]byte, 2<<20)...)))
	small := named(t, s, "small")
	testkit.NoError(t, small.SendRaw(append(bigGet(1<<20), make([]byte, 500<<10)...)))
	testkit.Eventually(t, "input has come", func() bool {
		all := list(t, me)
		return all["small"].number(t, "tot-mem") > 500<<10 && all["spared"].number(t, "tot-mem") > 2<<20
	})
	fat := named(t, s, "fat")
	testkit.NoError(t, fat.SendRaw(bigGet(100<<20)))
	if sent := pour(fat, make([]byte, 64<<10), 50<<20); sent >= 50<<20 {
		t.Errorf("the server accepted %d bytes, want a disconnect before 50 MiB", sent)
	}
	fat.ReadAll()
	if left := list(t, me); left["spared"] == nil || left["small"] == nil || left["fat"] != nil {
		t.Errorf("remaining clients = %v, want spared and small, but not fat", left)
	}
	if n := me.Info("evicted_clients"); n != "1" {
		t.Errorf("evicted_clients = %s, want 1", n)
	}
	s.WaitLog("Evicting client: id=")
	// The spared client alone exceeds the next limit, so each cron evicts all others, even one that has just connected.
	want(t, me, "OK", "CLIENT", "NO-EVICT", "ON")
	// A lower limit takes effect at once, and evicts the largest clients first.
	want(t, me, "OK", "CONFIG", "SET", "maxmemory-clients", "200kb")
	small.ReadAll()
	if left := list(t, me); left["spared"] == nil {
		t.Errorf("remaining clients = %v, want spared among them", left)
	}
}

// TestEvictionSparesOthers checks that no client is evicted for the memory of another that is already closing, whether
// it exceeded its output limit or sent QUIT.
func TestEvictionSparesOthers(t *testing.T) {
	s := testkit.StartSigrun(t, "--client-output-buffer-limit", "normal 6mb 0 0", "--maxmemory-clients", "4mb")
	me := named(t, s, "me")
	me.MustDo("SETRANGE", "big", "5000000", "x")
	greedy := named(t, s, "greedy")
	// Send all requests in one write: a second write could find the connection closed.
	testkit.NoError(t, greedy.SendRaw([]byte(strings.Repeat("GET big\r\n", 10))))
	testkit.Eventually(t, "the end of the greedy", func() bool { return list(t, me)["greedy"] == nil })
	greedy.ReadAll() // reading earlier would keep the client below its limit

	want(t, me, "OK", "CONFIG", "SET", "maxmemory-clients", "0", "client-output-buffer-limit", "normal 0 0 0")
	leaving := named(t, s, "leaving")
	for range 10 {
		leaving.Send("GET", "big")
	}
	testkit.Eventually(t, "its output to wait", func() bool {
		return list(t, me)["leaving"].number(t, "tot-mem") > 10<<20
	})
	leaving.Send("QUIT")
	testkit.Eventually(t, "its farewell", func() bool { return list(t, me)["leaving"] == nil })
	want(t, me, "OK", "CONFIG", "SET", "maxmemory-clients", "4mb")
	leaving.ReadAll()
	want(t, me, "PONG", "PING")
}

func TestCrossProtocol(t *testing.T) {
	s := testkit.StartSigrun(t)
	for _, request := range []string{
		"POST / HTTP/1.1\r\nHost: x\r\n\r\nSET k v\r\n", "GET / HTTP/1.1\r\nHost: x\r\n\r\nSET k v\r\n",
	} {
		c := s.Dial(t)
		testkit.NoError(t, c.SendRaw([]byte(request)))
		c.ReadAll()
	}
	want(t, s.Dial(t), "(nil)", "GET", "k")
	if n := strings.Count(s.Log(), "Possible SECURITY ATTACK detected"); n != 1 {
		t.Errorf("the log has %d security warnings, want 1", n)
	}
}

// TestSecretsAreNotLogged looks for passwords in the slow log.
func TestSecretsAreNotLogged(t *testing.T) {
	s := testkit.StartSigrun(t, "--slowlog-log-slower-than", "0")
	me := s.Dial(t)
	for _, args := range [][]string{
		{"AUTH", "hush"}, {"AUTH", "default", "hush"}, {"HELLO", "2", "AUTH", "default", "hush", "SETNAME", "me"},
		{"HELLO", "2", "AUTH", "other", "hush"},
		{"CONFIG", "SET", "hz", "10", "requirepass", "hush"},
		{"CONFIG", "SET", "masterauth", "hush", "requirepass", "", "nonsense", "1"},
		{"MULTI"}, {"AUTH", "default", "hush"}, {"GET", "k"}, {"EXEC"},
	} {
		me.Do(args...)
	}
	log := me.MustDo("SLOWLOG", "GET", "-1").String()
	if strings.Contains(log, "hush") {
		t.Errorf("the slow log contains a password:\n%s", log)
	}
	for _, shown := range []string{"(redacted)", `"SETNAME"`, `"me"`, `"hz"`, `"k"`} {
		if !strings.Contains(log, shown) {
			t.Errorf("%s is not in the log:\n%s", shown, log)
		}
	}
}
