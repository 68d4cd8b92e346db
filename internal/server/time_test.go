package server

import (
	"bytes"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// timeRig is a server with one loop, a manual clock and no active expiry. A background worker plays a second loop.
type timeRig struct {
	*slowRig
	clock *clock.Manual
	other *exec.Background
}

const timeRigStart = 1_800_000_000_000 // Unix milliseconds

func startTimeRig(t *testing.T) *timeRig {
	manual := clock.NewManual(timeRigStart * 1000)
	s := startOn(t, vfs.NewMem(), manual, "io-threads", "1", "busy-reply-threshold", "0")
	addr, err := s.ListenAt("tcp4", "127.0.0.1:0")
	testkit.NoError(t, err)
	base := &busyRig{Server: s, t: t, addr: addr}
	r := &timeRig{&slowRig{base, base.dial()}, manual, s.engine.NewBackground()}
	r.do("DEBUG SET-ACTIVE-EXPIRE 0")
	return r
}

// before calls f once, just before the next call of a command's handler.
func (r *timeRig) before(name string, f func(c *command.Ctx)) {
	var once sync.Once
	r.wrap(name, func(c *command.Ctx, run command.Handler) error {
		once.Do(func() { f(c) })
		return run(c)
	})
}

// runOnOtherLoopLater advances the clock by a millisecond, and runs a command whose first argument is its only key.
func (r *timeRig) runOnOtherLoopLater(line string) {
	r.clock.Advance(time.Millisecond)
	argv := bytes.Fields([]byte(line))
	r.other.Do(func(tx *keyspace.Txn) {
		settings := &command.Settings{MaxBulk: 1 << 20, Limits: r.opt.Config.Limits()}
		c := command.Ctx{Tx: tx, W: new(resp.Writer), Settings: settings}
		c.Begin(r.table.Lookup(argv[0]), argv)
		c.Keys = []keyspace.Key{keyspace.KeyOf(argv[1])}
		tx.Lock(c.Keys)
		defer tx.Unlock()
		testkit.NoError(r.t, c.Spec.Run(&c))
	})
}

func TestCommandIsNotEarlierThanTheLastOneOnItsKey(t *testing.T) {
	r := startTimeRig(t)
	r.do("PING") // the first call of a command reads the clock for its statistics
	r.do("PTTL k")
	for _, test := range []struct{ lines, want string }{
		{"PTTL k", "1000"},
		{"MULTI;PTTL k;EXEC", "OK;QUEUED;1000"},
		{"EVAL return(redis.call('pttl',KEYS[1])) 1 k", "1000"},
		{"EVAL return(redis.call('pttl','k')) 0", "1000"},
	} {
		r.before("ping", func(*command.Ctx) { r.runOnOtherLoopLater("SET k v PX 1000") })
		send(t, r.look, strings.Split("PING;"+test.lines, ";")...)
		receive(t, r.look, strings.Split("PONG;"+test.want, ";")...)
	}
}

// A command on a time series unlocks its key for a moment when it needs the destination of a rule too.
func TestCommandTakesTheTimeAgainWhenItRelocks(t *testing.T) {
	for _, line := range []string{"ts.incrby hits 1", "ts.add hits * 1", "ts.madd hits * 1"} {
		r := startTimeRig(t)
		sums := r.keyApart("sums", "hits")
		r.do("TS.CREATE hits")
		r.do("TS.CREATE " + sums)
		r.do("TS.CREATERULE hits " + sums + " AGGREGATION sum 1")
		r.do("TS.ADD hits 1 1")
		r.before(strings.Fields(line)[0], func(*command.Ctx) { r.runOnOtherLoopLater("EXISTS " + sums) })
		send(t, r.look, line)
		receive(t, r.look, fmt.Sprint(timeRigStart+1))
	}
}

func TestQuerySeesKeysWithOneDeadlineExpireTogether(t *testing.T) {
	for _, test := range []struct{ create, query, want string }{
		{"HSET %s f x", "ft.search ix * NOCONTENT", "0"},
		{"TS.CREATE %s LABELS f x", "ts.queryindex f=x", ""},
	} {
		r := startTimeRig(t)
		r.do("FT.CREATE ix SKIPINITIALSCAN SCHEMA f TAG")
		for _, key := range []string{"a", "b"} {
			r.do(fmt.Sprintf(test.create, key))
			r.do("PEXPIRE " + key + " 1")
		}
		r.clock.Advance(time.Millisecond)
		r.before(strings.Fields(test.query)[0], func(*command.Ctx) { r.runOnOtherLoopLater("EXISTS a") })
		send(t, r.look, test.query)
		receive(t, r.look, test.want)
	}
}

func TestTimeCommandTellsTheInstantOfItsScriptOrTransaction(t *testing.T) {
	r := startTimeRig(t)
	r.wrap("ping", func(c *command.Ctx, run command.Handler) error {
		r.clock.Advance(time.Millisecond)
		return run(c)
	})
	r.clock.Advance(7 * time.Microsecond)
	send(t, r.look, "EVAL redis.call('ping')return(redis.call('time')) 0", "MULTI", "PING", "TIME", "EXEC")
	receive(t, r.look, "1800000000 7", "OK", "QUEUED", "QUEUED", "PONG 1800000000 1007")
}

// If the server's time never went back, no key would expire for a year after an operator's typing error.
func TestTimeFollowsACorrectedSystemClock(t *testing.T) {
	r := startTimeRig(t)
	r.clock.Advance(-time.Hour)
	r.clock.Advance(time.Millisecond)
	send(t, r.look, "SET k v EX 3600", "PEXPIRETIME k")
	receive(t, r.look, "OK", fmt.Sprint(timeRigStart+1))
}

func TestLeaseOfAScriptCountsFromTheEndOfItsWait(t *testing.T) {
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		p := r.trap("smembers")
		r.start(p, evalLine("closed", "lock", "'smembers',K"))
		holder := r.dial()
		send(t, holder, evalLine("open", "lock", "'set',K,1,'nx','px',1000000"))
		testkit.Eventually(t, "the second script to wait", func() bool {
			return r.look.InfoInt("sigrun_slow_commands")+r.look.InfoInt("sigrun_parked_clients") == 2
		})
		waitEnds := clock.Millis(clock.Real) + 2
		testkit.Eventually(t, "the clock to move", func() bool { return clock.Millis(clock.Real) >= waitEnds })
		p.letGo()
		receive(t, holder, "")
		if began := clock.UnixMilli(int64(r.do("PEXPIRETIME lock").Int()) - 1000000); began < waitEnds {
			t.Errorf("the lease counts from %d, want %d or later", began, waitEnds)
		}
	})
}

func TestNobodySeesKeysExpireDuringAnOpenScript(t *testing.T) {
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		key := r.keyApart("session", "set")
		r.do("HSETEX " + key + " EX 1000 FIELDS 1 f v")
		p := r.trap("smembers")
		r.start(p, evalLine("open", key, "'smembers','set'", "'hpersist',K,'fields',1,'f'"))
		r.lookAround()
		reader := r.park("HTTL " + key + " FIELDS 1 f")
		p.letGo()
		receive(t, reader, "-1")
	})
}
