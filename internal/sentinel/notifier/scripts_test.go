package notifier

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sigrun/internal/base/clock"
)

var limits = Limits{Runtime: time.Minute, RetryDelay: 30 * time.Second}

// pretend returns a fake Start. A program whose name is a number exits with that status, "missing" fails to start, and
// others hang.
func pretend(starts *atomic.Int64) Start {
	return func(ctx context.Context, argv []string) (int, func() (int, int), error) {
		starts.Add(1)
		if argv[0] == "missing" {
			return 0, nil, errors.New("no such file")
		}
		return 7, func() (signal, status int) {
			if status, err := strconv.Atoi(argv[0]); err == nil {
				return 0, status
			}
			<-ctx.Done()
			return 9, 0
		}, nil
	}
}

func TestOutcomes(t *testing.T) {
	const allPauses = 511 * 30 * time.Second
	timeouts := slices.Repeat([]string{"-script-timeout hang 7"}, 10)
	for program, want := range map[string]struct {
		starts int64
		took   time.Duration
		events []string
	}{
		"0":       {1, 0, nil},
		"1":       {10, allPauses, []string{"-script-error 1 0 1"}},
		"3":       {1, 0, []string{"-script-error 3 0 3"}},
		"missing": {1, 0, []string{"-script-error missing 0 2"}},
		"hang":    {10, allPauses + 10*time.Minute, append(timeouts, "-script-error hang 9 0")},
	} {
		synctest.Test(t, func(t *testing.T) {
			var starts atomic.Int64
			var events []string
			c, took := clock.NewManual(0), time.Duration(0)
			q := New(c, pretend(&starts), func(event, text string) { events = append(events, event+" "+text) })
			q.Add([]string{program}, limits)
			for synctest.Wait(); len(q.Jobs()) > 0; synctest.Wait() {
				c.Advance(limits.RetryDelay)
				took += limits.RetryDelay
			}
			q.Close()
			if starts.Load() != want.starts || took != want.took || !slices.Equal(events, want.events) {
				t.Errorf("%s: %d starts in %v, events %q, want %d in %v, %q",
					program, starts.Load(), took, events, want.starts, want.took, want.events)
			}
		})
	}
}

func TestFullQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var starts atomic.Int64
		q := New(clock.NewManual(0), pretend(&starts), nil)
		defer q.Close()
		for i := range maxQueued + 4 {
			q.Add([]string{fmt.Sprint("hang", i)}, limits)
			synctest.Wait()
		}
		jobs := q.Jobs()
		if starts.Load() != maxRunning || len(jobs) != maxQueued || jobs[maxRunning].Argv[0] != "hang20" {
			t.Errorf("%d of %d jobs run, next is %v, want %d of %d, hang20",
				starts.Load(), len(jobs), jobs[maxRunning].Argv, maxRunning, maxQueued)
		}
	})
}
