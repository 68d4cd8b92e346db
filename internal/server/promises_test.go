package server

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"sigrun/internal/net/netio"
	"sigrun/internal/sys/proc"
	"sigrun/internal/testkit"
)

// killTime is how long SCRIPT KILL may take to end a script.
const killTime = 100 * time.Millisecond

// TestKillTime: SCRIPT KILL is answered, and the script has ended, within killTime. A
// machine that does something else may take longer, but not every time.
func TestKillTime(t *testing.T) {
	r := startBusy(t, netio.DriverAuto, 2)
	runner, other := r.dial(), r.dial()
	for _, script := range []string{
		"while true do end",
		"while true do pcall(function() while true do end end) end",
		"while true do redis.call('GET', 'k') end",
		"while true do pcall(redis.call, 'GET', 'k') end",
		// 190 nested pcalls, with 100 calls between each two
		"local function f(n) while n == 0 do end if n % 100 == 0 then pcall(f, n-1) else f(n-1) end end f(19000)",
		"local t = {} while true do t[#t % 1000 + 1] = string.rep('x', 1000) end",
		"local t = {} for i = 1, 1000 do t[i] = i end while true do table.sort(t, function(a, b) return a > b end) end",
	} {
		best := time.Hour
		for tries := 0; tries < 20 && best > killTime; tries++ {
			runner.Send("EVAL", script, "0")
			untilBusy(t, other)
			began := time.Now()
			other.MustDo("SCRIPT", "KILL")
			reply, err := runner.Receive()
			best = min(best, time.Since(began))
			testkit.NoError(t, err)
			wantText(t, reply, "ERR Script killed by user")
		}
		if best > killTime {
			t.Errorf("%s: the fastest kill took %v, want at most %v", script, best, killTime)
		}
	}
}

// TestKillCannotBeCaught: a script that is killed while it calls commands ends in that loop, and never reaches line 2.
func TestKillCannotBeCaught(t *testing.T) {
	r := startBusy(t, netio.DriverAuto, 2)
	runner, other := r.dial(), r.dial()
	for _, loop := range []string{
		"while pcall(redis.call, 'PING') do end",
		"while redis.pcall('PING').ok do end",
		"while xpcall(function() redis.call('PING') end, tostring) do end",
		"while coroutine.resume(coroutine.create(function() redis.call('PING') end)) do end",
		"while pcall(table.sort, {1, 2}, function() redis.call('PING') end) do end",
		"while pcall(tostring, setmetatable({}, {__tostring = function() return redis.call('PING').ok end})) do end",
	} {
		runner.Send("EVAL", loop+"\nerror('it went on')", "0")
		untilBusy(t, other)
		other.MustDo("SCRIPT", "KILL")
		reply, err := runner.Receive()
		testkit.NoError(t, err)
		if !strings.HasPrefix(reply.Text, "ERR Script killed by user") || strings.HasSuffix(reply.Text, ":2.") {
			t.Errorf("%s: got %s, want the script killed before line 2", loop, reply)
		}
	}
}

// TestManySubscribers: each of 10,000 subscribers of a channel gets all messages. Half of
// them come over TCP if there may be as many open files.
func TestManySubscribers(t *testing.T) {
	many := testkit.Cases(1000, 10_000)
	if testkit.Race {
		many /= 10
	}
	overTCP := many / 2
	if _, err := proc.RaiseFileLimit(uint64(2*overTCP + 1000)); err != nil {
		t.Logf("all are in memory: %v", err)
		overTCP = 0
	}
	r := startBusy(t, netio.DriverAuto, 2, "maxclients", "11000")
	all := make([]*testkit.Client, many)
	for i := range all {
		if i < overTCP {
			all[i] = r.dial()
		} else {
			all[i] = client(t, r.Server)
		}
		all[i].MustDo("SUBSCRIBE", "news")
	}
	const messages = 5
	publisher := r.dial()
	for i := range messages {
		if n := publisher.MustDo("PUBLISH", "news", strconv.Itoa(i)).Int(); n != int64(many) {
			t.Errorf("message %d reached %d subscribers, want %d", i, n, many)
		}
	}
	for who, c := range all {
		for i := range messages {
			got, err := c.ReceiveAny()
			testkit.NoError(t, err)
			if len(got.Elems) != 3 || got.Elems[2].Text != strconv.Itoa(i) {
				t.Fatalf("subscriber %d got %s instead of message %d", who, got, i)
			}
		}
	}
}
