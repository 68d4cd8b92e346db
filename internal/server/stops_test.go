package server

import (
	"crypto/sha1"
	"fmt"
	"strings"
	"testing"

	"sigrun/internal/net/netio"
	"sigrun/internal/testkit"
)

// clientStops returns how often clients have stopped the world for anything but a report.
func (r *slowRig) clientStops() (n int) {
	for _, cause := range []string{"script", "transaction", "command"} {
		n += r.look.InfoInt("sigrun_stops_by_" + cause)
	}
	return n
}

func TestEverydayRequestsRunBesideASlowCommand(t *testing.T) {
	r := startSlow(t, netio.DriverAuto, 2)
	k, target := r.keyApart("k", "set"), r.dial()
	other := r.keyApart("other", "set")
	target.MustDo("SUBSCRIBE", "news")
	redirect := r.dial().MustDo("CLIENT", "ID").Text
	r.start(r.trap("smembers"), "SMEMBERS set")
	for _, test := range []struct{ lines, want string }{
		{"MULTI; SET " + k + " 1; PUBLISH news 1; EXEC", "OK 1"},
		{"MULTI; " + evalLine("closed", k, "'incr',K") + "; GET " + k + "; EXEC", " 2"},
		{"MULTI; " + evalLine("computed", k, "'incr',K") + "; GET " + k + "; EXEC", " 3"},
		{"EVAL return(redis.call('publish',ARGV[1],2)) 0 news", "1"},
		{"EVAL return(redis.call(ARGV[1],KEYS[1],3)) 1 " + other + " SPUBLISH", "0"},
		{"EVAL return(redis.call('rename',KEYS[1],KEYS[2])) 2 " + k + " " + other, "OK"},
		{"EVAL if(ARGV[1]=='all')then(redis.call)('flushall')end;return(4) 0 some", "4"},
		{"EVALSHA " + strings.Repeat("0", 40) + " 0", "NOSCRIPT No matching script."},
		{"CLIENT TRACKING ON; CLIENT GETREDIR", "0"},
		{"CLIENT TRACKING ON BCAST REDIRECT " + redirect + "; CLIENT GETREDIR", redirect},
	} {
		c, lines := r.dial(), strings.Split(test.lines, "; ")
		for _, line := range lines[:len(lines)-1] {
			c.MustDo(strings.Fields(line)...)
		}
		send(t, c, lines[len(lines)-1])
		receive(t, c, test.want)
	}
	receive(t, target, "message news 1", "message news 2")
	if n := r.clientStops(); n != 0 {
		t.Errorf("the world was stopped %d times", n)
	}
}

func TestStopsAreCountedAndNamed(t *testing.T) {
	const script = "return redis.call('get', redis.call('echo', 'k'))"
	r := startSlow(t, netio.DriverAuto, 2)
	c := r.look
	c.MustDo("CONFIG", "RESETSTAT")
	c.MustDo("EVAL", script, "0")
	c.Pipeline([]string{"MULTI"}, []string{"EVAL", script, "0"}, []string{"EXEC"})
	c.Pipeline([]string{"MULTI"}, []string{"SCAN", "0"}, []string{"EXEC"})
	c.MustDo("KEYS", "*")
	r.withAllPartitions(func() {})
	info := c.MustDo("INFO", "sigrun").Text
	for _, want := range []string{
		"sigrun_stops_by_script:2\r", "sigrun_stops_by_transaction:1\r", "sigrun_stops_by_command:1\r",
		"sigrun_stops_by_report:1\r", ":cause=transaction,name=scan,stops=1,", ":cause=command,name=keys,stops=1,",
		fmt.Sprintf(":cause=script,name=%x,stops=2,", sha1.Sum([]byte(script))),
		",why=line 1 uses a key that cannot be computed beforehand\r",
	} {
		if !strings.Contains(info, want) {
			t.Errorf("INFO lacks %q", want)
		}
	}
	if strings.Contains(info, "sigrun_stops_by_server:0\r") {
		t.Error("the server's own stop was not counted")
	}
}

// A pin concerns only its own channel.
func TestSlowPublisherDelaysOnlyChangesToItsSubscribers(t *testing.T) {
	r := startSlow(t, netio.DriverAuto, 2)
	elsewhere, resetting := r.dial(), r.dial()
	resetting.MustDo("SUBSCRIBE", "news")
	p := r.trap("smembers")
	publisher := r.start(p, evalLine("closed", "k", "'publish','news',1", "'smembers',K", "'publish','news',2"))
	elsewhere.MustDo("SUBSCRIBE", "weather")
	elsewhere.MustDo("UNSUBSCRIBE")
	wantText(t, elsewhere.MustDo("PUBLISH", "news", "0"), "1")
	pattern := r.park("PSUBSCRIBE n*", "PING nothing")
	send(t, resetting, "RESET")
	r.await("sigrun_parked_clients", 2)
	p.letGo()
	receive(t, publisher, "")
	receive(t, pattern, "psubscribe n* 1", "pong nothing")
	receive(t, resetting, "message news 0", "message news 1", "message news 2", "RESET")
}

func TestQueuedScriptIsCachedOnlyWhenItRuns(t *testing.T) {
	c := startSlow(t, netio.DriverAuto, 2).look
	sha := fmt.Sprintf("%x", sha1.Sum([]byte("return(7)")))
	send(t, c, "MULTI", "SCRIPT EXISTS "+sha, "EVAL return(7) 0", "EVALSHA "+sha+" 0", "EXEC")
	receive(t, c, "OK", "QUEUED", "QUEUED", "QUEUED", "0 7 7")
}

// The transaction has to keep an interpreter while it is away from its loop, and before its script has begun.
func TestSlowTransactionKeepsAnInterpreterForItsScript(t *testing.T) {
	r := startSlow(t, netio.DriverAuto, 1)
	first, second := r.trap("smembers"), r.trap("hgetall")
	b := r.keyApart("b", "a")
	transaction := r.start(first, "MULTI", "SMEMBERS a", "EVAL return(ARGV[1]) 0 one", "EXEC")
	script := r.start(second, "EVAL redis.call('hgetall',KEYS[1])return(ARGV[1]) 1 "+b+" two")
	third := r.park("EVAL return(ARGV[1]) 0 three")
	first.letGo()
	receive(t, transaction, "OK", "QUEUED", "QUEUED", " one")
	second.letGo()
	receive(t, script, "two")
	receive(t, third, "three")
}

func TestScriptThatRenamesALinkedValueStopsTheWorld(t *testing.T) {
	if !testkit.HasModule("timeseries") {
		t.Skip("no type links to other keys")
	}
	r := startSlow(t, netio.DriverAuto, 2)
	for _, line := range []string{"TS.CREATE a", "TS.CREATE sums", "TS.CREATERULE a sums AGGREGATION sum 10"} {
		r.do(line)
	}
	const rename = "EVAL redis.call('rename',KEYS[1],KEYS[2]) 2 "
	r.do(rename + "a b")
	send(t, r.look, "MULTI", rename+"b c", "EXEC")
	receive(t, r.look, "OK", "QUEUED", "")
	if info := flat(r.do("TS.INFO sums")); !strings.Contains(info, "sourceKey c ") {
		t.Errorf("the rule has not followed its source: %s", info)
	}
	if n := r.clientStops(); n != 2 {
		t.Errorf("got %d stops, want 2", n)
	}
}

// A write that has begun before tracking was on must not leave the client with an old value.
func TestClientThatStartsTrackingDuringAWriteMissesNothing(t *testing.T) {
	r := startSlow(t, netio.DriverAuto, 2)
	p, reader := r.trap("smembers"), r.dial()
	r.start(p, "MULTI", "SET k 1", "SMEMBERS set", "SET k 2", "EXEC")
	reader.MustDo("HELLO", "3")
	reader.MustDo("CLIENT", "TRACKING", "ON")
	send(t, reader, "GET k")
	r.await("sigrun_parked_clients", 1)
	p.letGo()
	receive(t, reader, "2")
	r.do("SET k 3")
	receive(t, reader, "invalidate k")
}

func TestKeysAreCountedWithoutTheChangesOfASlowCommand(t *testing.T) {
	r := startSlow(t, netio.DriverAuto, 2, "databases", "100")
	r.do("MSET a 1 b 2")
	far, p := r.dial(), r.trap("smembers")
	far.MustDo("SELECT", "99")
	slow := r.start(p, "MULTI", "MSET c 3 d 4", "SMEMBERS set", "DEL a", "SELECT 99", "SET e 5", "EXEC")
	wantText(t, r.do("DBSIZE"), "2")
	r.do("SET " + r.keyApart("k", "a", "c", "d", "e", "set") + " 1")
	wantText(t, r.do("DBSIZE"), "3")
	send(t, far, "DBSIZE")
	r.await("sigrun_parked_clients", 1)
	p.letGo()
	receive(t, slow, "OK", "QUEUED", "QUEUED", "QUEUED", "QUEUED", "QUEUED", "OK  1 OK OK")
	receive(t, far, "1")
	wantText(t, r.do("DBSIZE"), "4")
}

// Each transaction reports how many receivers its two messages had. That has to agree with what the subscriber hears.
func TestPublishCountsItsReceiversWhileTheyComeAndGo(t *testing.T) {
	r := startSlow(t, netio.DriverAuto, 2)
	publisher, subscriber := client(t, r.Server), r.dial() // on different loops
	var counted int64
	stop, stopped := make(chan struct{}, 1), make(chan struct{})
	go func() {
		defer close(stopped)
		publish := []string{"PUBLISH", "news", "m"}
		for len(stop) == 0 {
			all := publisher.Pipeline([]string{"MULTI"}, publish, []string{"INCR", "n"}, publish, []string{"EXEC"})
			counts := all[4]
			if counts.Elems[0].Int() != counts.Elems[2].Int() {
				t.Errorf("the messages of one transaction had %s receivers", flat(counts))
			}
			counted += 2 * counts.Elems[0].Int()
		}
	}()
	var heard int64
	for round := 0; round < 1000 || heard == 0; round++ {
		kind := []string{"", "P"}[round%2]
		send(t, subscriber, kind+"SUBSCRIBE news")
		for left := 2; left > 0; {
			reply, err := subscriber.ReceiveAny()
			testkit.NoError(t, err)
			if strings.HasSuffix(reply.Elems[0].Text, "message") {
				heard++
				continue
			}
			left--
			if left == 1 {
				send(t, subscriber, kind+"UNSUBSCRIBE")
			}
		}
	}
	stop <- struct{}{}
	<-stopped
	if heard != counted {
		t.Errorf("the subscriber has heard %d messages, and PUBLISH has counted %d", heard, counted)
	}
}
