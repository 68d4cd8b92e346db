package series

import (
	"math"
	"slices"
	"testing"
	"unsafe"

	"sigrun/internal/base/rng"
	"sigrun/internal/memory/budget"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit/heaptest"
)

// modeled pairs a series with a slice of the samples that it should hold.
type modeled struct {
	Series
	want      []Sample // including the samples outside the retention
	untrimmed int
}

func (m *modeled) visible() []Sample {
	if kept := m.Options().Retention; kept > 0 && len(m.want) > 0 {
		return m.want[before(m.want, m.want[len(m.want)-1].Time-kept):]
	}
	return m.want
}

func (m *modeled) put(x Sample) {
	m.Put(x, KeepLast)
	if n, kept := len(m.want), m.Options().Retention; kept > 0 {
		switch {
		case n > 0 && x.Time < m.want[n-1].Time-kept:
			return
		case n > 0 && x.Time <= m.want[n-1].Time:
		case m.untrimmed == TrimEvery:
			m.forget(0, m.want[n-TrimEvery].Time-kept-1)
			m.untrimmed = 1
		default:
			m.untrimmed++
		}
	}
	m.want = slices.Replace(m.want, before(m.want, x.Time), upTo(m.want, x.Time), x)
}

func (m *modeled) forget(from, to int64) {
	m.want = slices.DeleteFunc(m.want, func(s Sample) bool { return from <= s.Time && s.Time <= to })
}

func (m *modeled) step(r *rng.Source, scale float64) {
	var now int64
	if len(m.want) > 0 {
		now = m.want[len(m.want)-1].Time
	}
	at := int64(r.Uint64n(uint64(now + 1)))
	switch r.Uint64n(8) {
	case 0:
		to := at + int64(r.Uint64n(1<<r.Uint64n(15)))
		m.Delete(at, to)
		m.forget(at, to)
		m.untrimmed = min(m.untrimmed, len(m.want))
	case 1:
		kept := int64(r.Uint64n(3) * 9000)
		if kept != m.Options().Retention {
			m.untrimmed = min(1, len(m.want))
		}
		m.SetOptions(Options{Retention: kept})
	default:
		gap := int64(1)
		if r.Uint64n(6) > 0 {
			at, gap = now, 9
		}
		for i := range int64(r.Uint64n(400)) {
			m.put(Sample{Time: at + i*gap, Value: float64(r.Uint64n(999)) / scale})
		}
	}
}

func expect(t *testing.T, v View, want []Sample) {
	t.Helper()
	q := Query{To: math.MaxInt64, Count: math.MaxInt, Reverse: true}
	back := q.Run(nil, &v, None)
	slices.Reverse(back)
	if v.Len() != len(want) || !slices.Equal(back, want) || !slices.Equal(v.Append(nil, 0, math.MaxInt), want) {
		t.Fatalf("%d samples (%d counted) differ from the model's %d", len(back), v.Len(), len(want))
	}
}

func FuzzSeries(f *testing.F) {
	for seed := range uint64(12) {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, seed uint64) {
		h, r := heaptest.New(t), rng.New(seed)
		m := modeled{Series: New(h, Options{}, Labels{}.With([]byte("a"), []byte("b")))}
		for range 6 {
			frozen, then := m.Freeze(), slices.Clone(m.visible())
			h.Saving = func(unsafe.Pointer) any { return frozen }
			detached := detach(m.Series)
			for range 10 {
				m.step(r, []float64{10, math.Pi}[seed%2])
				expect(t, m.View(), m.visible())
				expect(t, m.View().WithHidden(), m.want)
			}
			expect(t, frozen.View, then)
			frozen.Release(h, math.MaxInt)
			copied := At(h, m.Copy(h))
			for !m.FreeSome(2) {
			}
			expect(t, detached, then)
			detached.Release()
			m.Series = copied
			if int64(m.Size()) != h.Used() {
				t.Fatalf("Size = %d, want the heap's %d bytes", m.Size(), h.Used())
			}
		}
		m.FreeSome(math.MaxInt)
	})
}

func TestRetentionFreesMemory(t *testing.T) {
	s := New(heaptest.New(t), Options{Retention: 1000}, nil)
	defer s.FreeSome(math.MaxInt)
	for i := range int64(50_000) {
		s.Put(Sample{Time: i}, Block)
	}
	if s.Stored() > 1000+2*TrimEvery {
		t.Errorf("%d samples in memory, want at most %d", s.Stored(), 1000+2*TrimEvery)
	}
}

func TestEmptyBucketsAreLimited(t *testing.T) {
	v := View{tail: []Sample{{Time: 0}, {Time: 1000}}}
	for count, fits := range map[int]bool{50: true, 500: false} {
		q := Query{To: math.MaxInt64, Count: count, Buckets: Buckets{Duration: 1}, Empty: true}
		q.Budget = budget.Steps(100 * stepsPerRow)
		if rows := q.Run(nil, &v, Sum); q.Budget.Spent() == fits || len(rows) == count != fits {
			t.Errorf("COUNT %d: %d rows, %v; want within budget = %v", count, len(rows), q.Budget.Err(), fits)
		}
	}
}

func TestDefragKeepsTheSamples(t *testing.T) {
	h := heaptest.New(t)
	all := make([]Series, 200)
	for i := range all {
		all[i] = New(h, Options{}, nil)
	}
	var want []Sample
	for time := range int64(300) {
		x := Sample{Time: time, Value: math.Sqrt(float64(time))}
		want = append(want, x)
		for _, s := range all {
			s.Put(x, Block)
		}
	}
	// This leaves the blocks of the survivors spread over memory that is mostly free.
	var survivors []Series
	for i, s := range all {
		if i%10 == 0 {
			survivors = append(survivors, s)
		} else {
			s.FreeSome(math.MaxInt)
		}
	}

	m := offheap.Mover{Heap: h}
	detached := detach(survivors[0])
	defer detached.Release()
	for _, s := range survivors {
		for next, done := 0, false; !done; {
			m.Budget = 2
			next, done = s.Defrag(&m, next)
		}
	}
	if m.Moved == 0 {
		t.Error("no block has moved")
	}
	for _, s := range survivors {
		expect(t, s.View(), want)
		s.FreeSome(math.MaxInt)
	}
	expect(t, detached, want)
}
