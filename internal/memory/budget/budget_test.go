package budget

import (
	"errors"
	"math"
	"testing"

	"sigrun/internal/memory"
)

const mb = 1 << 20

// poolOf returns a pool in a container in which u.Room bytes are available.
func poolOf(u memory.Usage) *Pool {
	const limit = 64 << 30
	limiter := &memory.Limiter{}
	limiter.Measure = func() int64 { return limit - limiter.Reserve() - limiter.Step() - u.Room }
	limiter.Configure(limit, true)
	return &Pool{Limiter: limiter, Usage: func() memory.Usage { return u }}
}

func TestMemory(t *testing.T) {
	take, keep := (*Budget).Take, (*Budget).Keep
	full := memory.Usage{MaxMemory: 100 * mb, Used: 100 * mb, Room: 54 * mb}
	farAbove := memory.Usage{MaxMemory: 100 * mb, Used: 900 * mb, Room: 54 * mb}
	for _, c := range []struct {
		name            string
		usage           memory.Usage
		charge          func(*Budget, int) bool
		granted, denied int
	}{
		{"a read in a full cache", full, take, 27 * mb, 28 * mb},
		{"a write in a full cache", full, keep, 37 * mb, 38 * mb},
		{"a read far above maxmemory", farAbove, take, 27 * mb, 28 * mb},
		{"a write far above maxmemory", farAbove, keep, 16 << 10, 17 << 10},
		{"a read while memory is exhausted", memory.Usage{Room: -mb}, take, mb / 4, mb},
		{"no maxmemory", memory.Usage{Room: 400 * mb}, keep, 400 * mb, 401 * mb},
		{"a huge maxmemory", memory.Usage{MaxMemory: memory.Unlimited, Room: 50 * mb}, keep, 50 * mb, 51 * mb},
		{"an overflow", memory.Usage{Room: 2000 * mb}, take, 1000 * mb, -1},
	} {
		pool := poolOf(c.usage)
		b := pool.Open(0)
		if !c.charge(&b, c.granted) {
			t.Errorf("%s: %d bytes are refused", c.name, c.granted)
		}
		b.Close()
		b = pool.Open(0)
		if c.charge(&b, c.denied) || !errors.Is(b.Err(), ErrMemory) {
			t.Errorf("%s: charging %d bytes gave %v, want ErrMemory", c.name, c.denied, b.Err())
		}
		if b.Take(1) || b.Work(1) {
			t.Errorf("%s: the refusal is not final", c.name)
		}
	}
}

func TestCommandsShareThePool(t *testing.T) {
	pool := poolOf(memory.Usage{Room: 54 * mb})
	first, second, small := pool.Open(0), pool.Open(0), pool.Open(0)
	if !first.Take(27*mb) || second.Take(20*mb) || !small.Take(100<<10) {
		t.Fatalf("got %v, %v and %v, want only the second refused", first.Err(), second.Err(), small.Err())
	}
	first.Release(20 * mb)
	if !first.Take(20 * mb) {
		t.Error("released memory cannot be taken again")
	}
	first.Close()
	second.Close()
	if pool.Held() != 0 {
		t.Errorf("%d bytes are still held", pool.Held())
	}
}

func TestClaimedRoomIsLeftAlone(t *testing.T) {
	for reserved, bytes := range map[bool]int64{false: 0, true: 50 * mb} {
		pool := poolOf(memory.Usage{MaxMemory: 100 * mb, Used: 20 * mb, Room: 200 * mb, Reserved: bytes})
		b := pool.Open(0)
		if !b.Keep(30*mb) || b.Keep(30*mb) == reserved {
			t.Errorf("reserved %t: Err = %v, want the second Keep refused only if reserved", reserved, b.Err())
		}
		b.Close()
	}
}

func TestWork(t *testing.T) {
	b := Steps(100)
	b.Allow(50)
	done := 0
	for b.Work(1) {
		done++
	}
	if done != 150 || !errors.Is(b.Err(), ErrWork) {
		t.Errorf("%d steps, then %v; want 150, then ErrWork", done, b.Err())
	}
	if Steps(100).Work(Product(1<<40, 1<<40, 3)) {
		t.Error("a product has overflowed")
	}
}

func TestDeadline(t *testing.T) {
	b, late := Steps(10), false
	b.SetDeadline(func() bool { return late })
	if !b.Work(5000) {
		t.Fatal("steps count in spite of a deadline")
	}
	late = true
	if b.Work(pollSteps) || !errors.Is(b.Err(), ErrDeadline) {
		t.Fatalf("got %v after the deadline, want ErrDeadline", b.Err())
	}
	b.SetDeadline(func() bool { return false })
	if !b.Work(1) {
		t.Error("SetDeadline did not clear ErrDeadline")
	}
}

func TestNoLimits(t *testing.T) {
	for _, b := range []*Budget{nil, {}} {
		for range 100 {
			if !b.Take(math.MaxInt) || !b.Keep(math.MaxInt) || !b.Work(math.MaxInt) || b.Spent() {
				t.Fatalf("refused: %v", b.Err())
			}
		}
	}
}

func TestReadsWaitForEachOther(t *testing.T) {
	pool := poolOf(memory.Usage{Room: 80 * mb})
	open := func(s Standing, megabytes int) (_ *Budget, granted bool) {
		b := new(pool.Open(0))
		b.SetStanding(s)
		return b, b.TakeMapped(megabytes * mb)
	}

	running, _ := open(MayWait, 50)
	if b, _ := open(MayWait, 140); b.ShouldWait() {
		t.Error("a read waits although it can never fit")
	}
	if b, _ := open(CannotWait, 50); b.ShouldWait() {
		t.Error("a command waits that cannot start again")
	}
	if b, granted := open(MayWait, 50); granted || !b.ShouldWait() {
		t.Error("a read that fits alone does not wait")
	}

	first, second := pool.Enqueue(), pool.Enqueue()
	if first.Ready().Fired() {
		t.Error("the first is ready while the memory is taken")
	}
	running.Close()
	if !first.Ready().Fired() || second.Ready().Fired() {
		t.Errorf("ready: %v and %v, want true and false", first.Ready().Fired(), second.Ready().Fired())
	}
	if b, granted := open(MayWait, 30); granted || !b.ShouldWait() {
		t.Error("a large read overtakes the queue")
	}
	waited, granted := open(HasWaited, 55)
	small, smallGranted := open(MayWait, 15)
	if !granted || !smallGranted {
		t.Errorf("granted to the first waiter: %v, to a small read: %v; want both", granted, smallGranted)
	}
	waited.Close()
	first.Leave()
	first.Leave()
	small.Close()
	if !second.Ready().Fired() || pool.Held() != 0 {
		t.Errorf("second ready: %v, %d bytes held; want true, 0", second.Ready().Fired(), pool.Held())
	}
}

func TestCoreCommandsAreRefusedOnlyInAContainer(t *testing.T) {
	pool := poolOf(memory.Usage{Room: 80 * mb})
	require := func(s Standing, megabytes int) (_ *Budget, granted bool) {
		b := new(pool.Open(0))
		b.SetStanding(s)
		return b, b.Require(megabytes * mb)
	}
	first, _ := require(MayWait, 50)
	if b, granted := require(MayWait, 50); granted || !b.ShouldWait() {
		t.Error("a command that fits alone does not wait")
	}
	nested, granted := require(CannotWait, 50)
	if granted {
		t.Error("two commands count on the same room")
	}
	first.Close()
	nested.Close()
	refused, granted := require(MayWait, 90)
	if granted || refused.ShouldWait() || pool.Fits(90*mb, nil) {
		t.Error("a command that would break the limit is not refused")
	}
	refused.Close()
	pool.Limiter.Configure(100*mb, false)
	if _, granted := require(MayWait, 90); !granted || !pool.Fits(90*mb, nil) {
		t.Error("a command is refused outside a container")
	}
}
