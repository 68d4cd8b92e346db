package host

import (
	"fmt"
	"os"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"sigrun/internal/testkit"
)

func init() { runtime.LockOSThread() } // the main thread cannot end, so the test must not get it

func TestCPUTimeIncludesEndedThreads(t *testing.T) {
	const work = int64(20 * time.Millisecond)
	before, err := CPUNanos(os.Getpid())
	testkit.NoError(t, err)

	threads := make(chan int)
	go func() {
		runtime.LockOSThread() // the thread ends with this goroutine
		for began := threadNanos(); threadNanos()-began < work; {
		}
		threads <- unix.Gettid()
	}()
	task := fmt.Sprint("/proc/self/task/", <-threads)
	testkit.Eventually(t, "the end of the thread", func() bool {
		_, err := os.Stat(task)
		return err != nil
	})

	after, err := CPUNanos(os.Getpid())
	testkit.NoError(t, err)
	if after-before < work {
		t.Errorf("%d ns were counted, but one thread has used %d", after-before, work)
	}
}

func threadNanos() int64 {
	var used unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &used) // every Linux has this clock
	return used.Nano()
}
