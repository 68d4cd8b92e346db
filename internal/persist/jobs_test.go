package persist

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"

	"sigrun/internal/testkit"
)

func TestQueueForTheSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := new(Manager)
		save := func() error { return m.jobs.begin(backgroundSaving, false) }
		testkit.NoError(t, save())
		done := make(chan string, 10)
		enqueue := func(ctx context.Context, name string) {
			go func() { done <- fmt.Sprint(name, ": ", m.RetryWhileBusy(ctx, save)) }()
			synctest.Wait()
		}
		cancellable, giveUp := context.WithCancel(t.Context())
		enqueue(cancellable, "a")
		for _, name := range []string{"b", "c", "d"} {
			enqueue(t.Context(), name)
		}
		giveUp()
		same(t, "the caller that gave up", <-done, "a: context canceled")

		loadHasBegun := m.jobs.overtakeQueue()
		m.jobs.end()
		synctest.Wait()
		same(t, "callers that went ahead of a load", len(done), 0)
		loadHasBegun()
		same(t, "the first caller", <-done, "b: <nil>")
		m.jobs.end()
		same(t, "the second caller", <-done, "c: <nil>")
		m.jobs.stop()
		m.jobs.end()
		same(t, "the caller during a shutdown", <-done, "d: "+errStopped.Error())
	})
}
