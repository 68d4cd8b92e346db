package memory

import "testing"

const mb = 1 << 20

// process is a Limiter for 256 MiB whose memory a test sets.
type process struct {
	Limiter
	used, garbage int64
	tightened     int
}

func newProcess(enforced bool) *process {
	p := &process{}
	p.Measure = func() int64 { return p.used + p.garbage }
	p.Release = func(int64, bool) { p.garbage = 0 }
	p.Tightened = func(bool) { p.tightened++ }
	p.Configure(256*mb, enforced)
	return p
}

func TestLevels(t *testing.T) {
	p := newProcess(true)
	for _, step := range []struct {
		used, room       int64
		short, exhausted bool
		tightened        int
	}{
		{used: 236, room: 10},
		{used: 237, room: 9, short: true, tightened: 1},
		{used: 246, room: 0, short: true, tightened: 1},
		{used: 247, room: -1, short: true, exhausted: true, tightened: 2},
		{used: 240, room: 6, short: true, tightened: 2},
		{used: 100, room: 146, tightened: 2},
		{used: 250, room: -4, short: true, exhausted: true, tightened: 3},
	} {
		p.used = step.used * mb
		room := p.Refresh()
		sameLevel := p.Short() == step.short && p.Exhausted() == step.exhausted
		if room != step.room*mb || !sameLevel || p.tightened != step.tightened {
			t.Errorf("got room %d, short %v, exhausted %v, tightened %d; want %+v",
				room/mb, p.Short(), p.Exhausted(), p.tightened, step)
		}
	}
}

func TestFitsReleasesOnlyWhenNeeded(t *testing.T) {
	p := newProcess(true)
	p.used, p.garbage = 200*mb, 40*mb
	const margin = 5 * mb / 2
	if !p.Fits(6*mb-margin) || p.garbage == 0 {
		t.Error("3.5 MiB should fit without a release")
	}
	if !p.Fits(46*mb - margin) {
		t.Error("43.5 MiB should fit after a release")
	}
	if p.Fits(46*mb - margin + 1) {
		t.Error("the margin above the last reserve was handed out")
	}
}

func TestNothingIsEnforcedOutsideAContainer(t *testing.T) {
	p := newProcess(false)
	p.used = 300 * mb
	p.Refresh()
	for _, l := range []*Limiter{&p.Limiter, {}} {
		if l.Short() || !l.Fits(1<<40) || l.Limit() != 0 || l.capacity() != 0 || l.Room() <= 0 {
			t.Errorf("short %v, limit %d, capacity %d, room %d", l.Short(), l.Limit(), l.capacity(), l.Room())
		}
	}
}

func TestLimitForHoldsTheData(t *testing.T) {
	for data := int64(mb); data < 1<<42; data += data/3 + 1 {
		var l Limiter
		l.Configure(limitFor(data), true)
		const rounding = reserveDivisor
		if l.capacity() < data-rounding {
			t.Errorf("the limit %d for %d bytes holds only %d", l.Limit(), data, l.capacity())
		}
	}
}

func TestExcessStaysLoadable(t *testing.T) {
	p := newProcess(true)
	for maxMemory, want := range map[int64]int64{64 * mb: 24 * mb, p.capacity(): p.Reserve()} {
		u := Usage{Machine: p.Limit(), Enforced: true, MaxMemory: maxMemory, Used: maxMemory}
		if got := u.DataRoom(); got != want {
			t.Errorf("a full server may exceed its limit of %d by %d, want %d", maxMemory, got, want)
		}
	}
}

func TestRefusalsDoNotRepeatACollection(t *testing.T) {
	p, releases, collections := newProcess(true), 0, 0
	p.used = 240 * mb
	p.Release = func(_ int64, collect bool) {
		releases++
		if collect {
			collections++
		}
	}
	const refusals = 100
	for range refusals {
		p.Fits(10 * mb)
	}
	// Pages may have become idle since the last refusal, as when a cache has evicted keys for the request.
	if releases != refusals || collections == 0 || collections == refusals {
		t.Errorf("%d refusals have caused %d releases and %d collections", refusals, releases, collections)
	}
}
