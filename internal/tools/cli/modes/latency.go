package modes

import (
	"cmp"
	"crypto/sha256"
	"math"
	"slices"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/tools/cli/format"
	"sigrun/internal/tools/cli/session"
)

// sample sends a PING every 10 ms for a period, and passes on how long each took.
func sample(s *session.Session, period time.Duration, record func(time.Duration)) error {
	for begun := now(); ; clock.Sleep(10 * time.Millisecond) {
		sent := now()
		if _, err := insist(s, "PING"); err != nil {
			return err
		}
		record(now() - sent)
		if now()-begun > period {
			return nil
		}
	}
}

// latencies sums up samples.
type latencies struct {
	least, most, total time.Duration
	count              int64
}

func (l *latencies) add(d time.Duration) {
	*l = latencies{min(cmp.Or(l.least, d), d), max(l.most, d), l.total + d, l.count + 1}
}

func (l *latencies) print(s *session.Session) {
	const object = `{"min": %d, "max": %d, "avg": %.2f, "count": %d}` + "\n"
	layouts := [...]string{
		format.Standard: "\x1b[0G\x1b[2Kmin: %d, max: %d, avg: %.2f (%d samples)",
		format.Raw:      "%d %d %.2f %d\n", format.CSV: "%d,%d,%.2f,%d\n", format.JSON: object, format.QuotedJSON: object,
	}
	most := (l.most + time.Millisecond - 1).Milliseconds() // rounded up, so that it is never below the mean
	s.Printf(layouts[s.Format.Style], l.least.Milliseconds(), most, ratio(l.total.Microseconds(), 1000*l.count), l.count)
}

// watch prints the figures after each sample of a period.
func watch(s *session.Session, period time.Duration) error {
	var l latencies
	return sample(s, period, func(d time.Duration) {
		l.add(d)
		l.print(s)
	})
}

// Latency measures round trips in milliseconds: endlessly on a terminal, or else for one interval.
func Latency(s *session.Session, _ Options) error {
	if s.Format.Style == format.Standard {
		return watch(s, math.MaxInt64)
	}
	var l latencies
	err := sample(s, cmp.Or(s.Interval, time.Second), l.add)
	if err == nil {
		l.print(s)
	}
	return err
}

// LatencyHistory is Latency with a new start after each interval.
func LatencyHistory(s *session.Session, _ Options) error {
	for {
		begun := now()
		if err := watch(s, cmp.Or(s.Interval, 15*time.Second)); err != nil {
			return err
		}
		s.Printf(" -- %.2f seconds range\n", (now() - begun).Seconds())
	}
}

// The buckets of the spectrum: their signs, and their upper bounds in microseconds.
const bucketSigns = ".-*#123456789ABCDEFGHIJKLMNOPQ?"

var bucketBounds = []int64{
	10, 125, 250, 500, 1e3, 2e3, 3e3, 4e3, 5e3, 6e3, 7e3, 8e3, 9e3, 1e4, 2e4, 3e4, 4e4, 5e4,
	1e5, 2e5, 3e5, 4e5, 5e5, 1e6, 2e6, 4e6, 8e6, 16e6, 30e6, 60e6,
}

const (
	rule   = "---------------------------------------------\n"
	legend = `. - * #          .01 .125 .25 .5 milliseconds
1,2,3,...,9      from 1 to 9     milliseconds
A,B,C,D,E        10,20,30,40,50  milliseconds
F,G,H,I,J        .1,.2,.3,.4,.5       seconds
K,L,M,N,O,P,Q,?  1,2,4,8,16,30,60,>60 seconds
From 0 to 100%: `
)

// LatencyDist prints a histogram of round trips for each interval, as a row of 256-colour cells.
func LatencyDist(s *session.Session, o Options) error {
	const cell = "\x1b[48;5;%dm%c"
	palette := []int{0, 233, 234, 235, 237, 239, 241, 243, 245, 247}
	if o.Mono {
		palette = append(palette, 249, 251, 253)
	} else {
		palette = append(palette, 144, 143, 142, 184, 226, 214, 208, 202, 196)
	}
	for row := 0; ; row++ {
		var counts [len(bucketSigns)]int
		total := 0
		err := sample(s, cmp.Or(s.Interval, time.Second), func(d time.Duration) {
			bucket, _ := slices.BinarySearch(bucketBounds, d.Microseconds())
			counts[bucket]++
			total++
		})
		if err != nil {
			return err
		}
		if row%rowsPerHeading == 0 {
			s.Printf("%s", rule+legend)
			for _, colour := range palette {
				s.Printf(cell, colour, ' ')
			}
			s.Printf("\x1b[0m\n" + rule)
		}
		s.Printf("\x1b[38;5;0m")
		for i, n := range counts {
			s.Printf(cell, palette[(n*(len(palette)-1)+total-1)/total], bucketSigns[i])
		}
		s.Printf("\x1b[0m\n")
	}
}

// IntrinsicLatency measures how long the machine keeps a busy process from running. It needs no
// connection.
func IntrinsicLatency(s *session.Session, o Options) error {
	ctx, stop := interruptible()
	defer stop()
	var runs, worst int64
	var state [sha256.Size]byte
	begun := now()
	for more := true; more; runs++ {
		start := now()
		state = sha256.Sum256(state[:]) // any short work that makes no system call
		end := now()
		if took := (end - start).Microseconds(); took > worst {
			worst = took
			s.Printf("Max latency so far: %d microseconds.\n", worst)
		}
		more = ctx.Err() == nil && int64((end-begun)/time.Second) < o.IntrinsicSeconds
	}
	mean := ratio((now() - begun).Nanoseconds(), runs)
	s.Printf("\n%d total runs (avg latency: %.4f microseconds / %.2f nanoseconds per run).\n", runs, mean/1e3, mean)
	s.Printf("Worst run took %.0fx longer than the average latency.\n", float64(worst)*1e3/mean)
	return nil
}
