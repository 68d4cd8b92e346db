package balance

import (
	"math"
	"slices"
	"testing"

	"sigrun/internal/base/rng"
)

// TestPolicy feeds series of samples and compares what is decided in each period.
func TestPolicy(t *testing.T) {
	type period struct {
		loops []Sample
		idle  float64
		times int
	}
	busy := func(shares ...float64) (s []Sample) {
		for _, b := range shares {
			s = append(s, Sample{Busy: b, Work: b * 1e6})
		}
		return s
	}
	waiting := func(wait float64, shares ...float64) []Sample {
		s := busy(shares...)
		for i := range s {
			s[i].Wait = wait
		}
		return s
	}
	inScripts := func(exclusive float64, shares ...float64) []Sample {
		s := busy(shares...)
		for i := range s {
			s[i].Exclusive = exclusive
		}
		return s
	}
	for _, tc := range []struct {
		name   string
		most   int
		series []period
		want   string
	}{
		{"idle", 4, []period{{busy(0.01), 4, 50}}, ""},
		{"busy, not saturated", 4, []period{{busy(0.85), 4, 50}}, ""},
		{"saturated for a moment", 4, []period{{busy(0.99), 4, 1}, {busy(0.5), 4, 5}, {busy(0.99), 4, 1}}, ""},
		{"saturated", 4, []period{{busy(0.99), 3, 2}}, "resize 1→2 "},
		{"saturated, only one allowed", 1, []period{{busy(0.99), 3, 9}}, ""},
		{"saturated, no CPU idle", 4, []period{{busy(0.99), 0.5, 50}}, ""},
		{"saturated, idle CPUs not known", 4, []period{{busy(0.99), -1, 2}}, "resize 1→2 "},
		{"saturated, but its thread waits", 4, []period{{waiting(0.2, 0.95), 4, 50}}, ""},
		{"saturated by scripts", 4, []period{{inScripts(0.7, 0.99), 3, 50}}, ""},
		{"saturated, with a few scripts", 4, []period{{inScripts(0.3, 0.99), 3, 2}}, "resize 1→2 "},
		{"loops that take turns", 2, []period{{inScripts(0.8, 0.6, 0.6), 1, crowdPeriod}}, "resize 2→1 "},
		{"an attempt that pays", 2, []period{{busy(0.99), 1, 2}, {busy(0.8, 0.8), 0.4, 40}}, "resize 1→2 "},
		{
			"an attempt that does not", 2, []period{{busy(0.99), 1, 2}, {busy(0.5, 0.5), 1, settle + trial}},
			"resize 1→2 resize 2→1 ",
		},
		{
			"an attempt that crowds", 2,
			[]period{{busy(0.99), 1, 2}, {waiting(0.4, 0.7, 0.7), 0, settle + crowdPeriod}}, "resize 1→2 resize 2→1 ",
		},
		{"no second attempt at once", 2, []period{
			{busy(0.99), 1, 2}, {busy(0.5, 0.5), 1, settle + trial}, {busy(0.99), 1, restMin - 1},
		}, "resize 1→2 resize 2→1 "},
		{"a second attempt later", 2, []period{
			{busy(0.99), 1, 2}, {busy(0.5, 0.5), 1, settle + trial}, {busy(0.99), 1, restMin + 1},
		}, "resize 1→2 resize 2→1 resize 1→2 "},
		{"a second attempt after a calm", 2, []period{
			{busy(0.99), 1, 2}, {busy(0.5, 0.5), 1, settle + trial}, {busy(0.99), 1, restMin + 1},
			{busy(0.5, 0.5), 1, settle + trial}, {busy(0.2), 1, settle + calmPeriods}, {busy(0.99), 1, hotPeriods},
		}, "resize 1→2 resize 2→1 resize 1→2 resize 2→1 resize 1→2 "},
		{"slack", 2, []period{{busy(0.28, 0.28), 1, coldPeriods}}, "resize 2→1 "},
		{
			"slack for a moment", 2,
			[]period{{busy(0.28, 0.28), 1, coldPeriods - 1}, {busy(0.5, 0.5), 1, 1}, {busy(0.28, 0.28), 1, 5}}, "",
		},
		{"crowded later", 2, []period{{busy(0.8, 0.8), 0, 5}, {waiting(0.3, 0.7, 0.7), 0, crowdPeriod}}, "resize 2→1 "},
		{"one has it all", 2, []period{{busy(0.99, 0.1), 1, 2}}, "shift 0→1 "},
		{"the other has it all", 3, []period{{busy(0.3, 0.2, 0.99), 1, 2}}, "shift 2→1 "},
		{"all saturated", 4, []period{{busy(0.99, 0.95), 2, 2}}, "resize 2→3 "},
		{"fewer allowed", 1, []period{{busy(0.9, 0.9, 0.9), 2, 1}}, "resize 3→1 "},
	} {
		var p Policy
		got := ""
		for _, period := range tc.series {
			for range period.times {
				if d := p.Next(period.loops, tc.most, period.idle); d.Move != Stay {
					got += d.String() + " "
				}
			}
		}
		if got != tc.want {
			t.Errorf("%s: decided %q, want %q", tc.name, got, tc.want)
		}
	}
}

// machine is a model of a saturating benchmark: clients and loops share CPUs.
type machine struct {
	cpus             float64
	clients          float64 // threads of clients; each runs whenever it can
	client           float64 // client CPU per operation, in microseconds
	server           float64 // server CPU per operation with one loop
	costPerExtraLoop float64 // factor by which each extra loop raises the server's CPU cost
	demand           float64 // operations per second that are asked for; 0 for as many as can be
}

// run returns the samples for n loops in use, the idle CPUs and the rate.
func (m machine) run(n int, noise *rng.Source) (s []Sample, idle, rate float64) {
	cost := m.server
	for range n - 1 {
		cost *= m.costPerExtraLoop
	}
	rate = m.cpus * 1e6 / (cost + m.client)        // what the CPUs allow
	rate = min(rate, float64(n)*1e6/cost)          // what the loops allow
	rate = min(rate, m.clients*1e6/m.client)       // what the clients allow
	threads := float64(n) + m.clients              //
	wait := max(0, threads-m.cpus) / threads * 0.5 // half of the excess waits at any time
	if m.demand > 0 && m.demand < rate {
		rate, wait = m.demand, 0
	}
	for range n {
		jitter := 0.97 + 0.03*noise.Float64()
		s = append(s, Sample{
			Busy: jitter * rate * cost / 1e6 / float64(n), Wait: wait, Work: rate * 100 * jitter / float64(n),
		})
	}
	return s, m.cpus - rate*(cost+m.client)/1e6, rate
}

// TestPolicySettles runs the policy against the model and looks at where it settles.
func TestPolicySettles(t *testing.T) {
	for _, tc := range []struct {
		name     string
		m        machine
		most     int
		min, max float64 // mean number of loops in the last half
		moves    int     // maximum number of moves per minute
	}{
		{"light on two CPUs", machine{2, 1, 0.9, 0.8, 1.4, 0}, 2, 1, 1, 0},
		{"the client needs half of a CPU", machine{2, 1, 0.5, 1, 1.4, 0}, 2, 1, 1, 0},
		{"heavy on two CPUs", machine{2, 1, 3, 40, 1.05, 0}, 2, 1.95, 2, 1},
		{"light on many CPUs, many clients", machine{16, 8, 1, 1, 1.3, 0}, 8, 2.9, 4, 16},
		{"heavy on many CPUs", machine{16, 4, 1, 40, 1.02, 0}, 8, 7.9, 8, 7},
		{"nothing to do", machine{16, 4, 1, 40, 1.02, 100}, 8, 1, 1, 0},
		{"a loop and a half of work", machine{8, 2, 1, 30, 1.05, 50_000}, 8, 1.9, 2.1, 1},
		{"loops in each other's way", machine{8, 2, 1, 10, 2.1, 0}, 8, 1, 1.2, 24},
	} {
		seed := uint64(7)
		noise := rng.New(seed)
		var p Policy
		loops, moves, sum := 1, 0, 0
		const periods = 600
		for i := range periods {
			s, idle, _ := tc.m.run(loops, noise)
			d := p.Next(s, tc.most, idle)
			if d.Move == Resize {
				loops = d.To
				moves++
			}
			if i >= periods/2 {
				sum += loops
			}
		}
		mean := float64(sum) / (periods / 2)
		if mean < tc.min || mean > tc.max || moves > tc.moves {
			t.Errorf("%s (seed %d): %.2f loops after %d moves; want %.1f to %.1f, %d moves",
				tc.name, seed, mean, moves, tc.min, tc.max, tc.moves)
		}
	}
}

// largeMachine runs the policy with up to 64 loops, and has further CPUs for the clients.
type largeMachine struct {
	policy Policy
	loops  int
	noise  float64 // the throughput of a period is off by up to this share, on all loops alike
	chance *rng.Source
}

// scaling gives the throughput and the busy CPUs for n loops. One saturated loop has 1 of each.
type scaling func(n float64) (rate, busy float64)

func power(exponent float64) scaling {
	return func(n float64) (rate, busy float64) { return math.Pow(n, exponent), n }
}

// demand models clients whose load can saturate at most limit loops.
func demand(limit float64) scaling {
	return func(n float64) (rate, busy float64) { return min(n, limit), min(n, limit) }
}

// spinning is a load that stops scaling, while further loops still look saturated.
func spinning(limit float64) scaling {
	return func(n float64) (rate, busy float64) { return min(n, limit), n }
}

// run returns the number of loops after some seconds, without those that are on trial.
func (m *largeMachine) run(load scaling, seconds int) int {
	for range 10 * seconds {
		n := float64(m.loops)
		rate, busy := load(n)
		rate *= 1 + m.noise*(2*m.chance.Float64()-1)
		samples := slices.Repeat([]Sample{{Busy: busy / n, Work: rate / n}}, m.loops)
		if d := m.policy.Next(samples, 64, 64-busy); d.Move == Resize {
			m.loops = d.To
		}
	}
	if m.policy.attempt.periods > 0 {
		return m.policy.attempt.from
	}
	return m.loops
}

func TestPolicyOnALargeMachine(t *testing.T) {
	collapsing := func(n float64) (rate, busy float64) { return min(n, 12*12/n), n }
	for _, tc := range []struct {
		name        string
		start       int
		load        scaling
		noise       float64
		seconds     int
		least, most int
	}{
		{"linear", 1, power(1), 0, 7, 64, 64},
		{"linear, noisy", 1, power(1), 0.15, 10, 64, 64},
		{"power 0.8", 1, power(0.8), 0, 8, 64, 64},
		{"power 0.8, noisy", 1, power(0.8), 0.1, 10, 64, 64},
		{"the second loop", 1, demand(1.7), 0.1, 1, 2, 2},
		{"work for 20", 1, demand(20), 0.05, 60, 20, 27},
		{"no scaling", 1, spinning(1), 0.05, 600, 1, 1},
		{"scaling up to 20", 1, spinning(20), 0, 600, 20, 27},
		{"scaling up to 20, noisy", 1, spinning(20), 0.05, 60, 20, 36},
		{"slower beyond 12", 1, collapsing, 0.05, 600, 12, 12},
		{"a pause", 64, demand(0), 0, 2, 64, 64},
		{"the load falls", 64, demand(5), 0.05, 4, 9, 9},
		{"the load ends", 64, demand(0), 0, 4, 1, 1},
	} {
		var ends []int
		for seed := range uint64(20) {
			m := largeMachine{loops: tc.start, noise: tc.noise, chance: rng.New(seed)}
			ends = append(ends, m.run(tc.load, tc.seconds))
		}
		t.Logf("%s: %v loops after %d s", tc.name, ends, tc.seconds)
		if slices.Min(ends) < tc.least || slices.Max(ends) > tc.most {
			t.Errorf("%s: want %d to %d loops", tc.name, tc.least, tc.most)
		}
	}
}
