//go:build clients

package clients

import (
	"context"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/testkit"
)

// shardLists has a key in each sixth of the slots. The first key is in the last shard, which no outage takes down, so
// the first write of a new client shows whether the client can start.
var shardLists = []string{"list:13", "list:1", "list:0", "list:11", "list:3", "list:2"}

// listOf returns the key of the list that gets a token.
func listOf(token int) string { return shardLists[token%len(shardLists)] }

// shardWaitLimit is how long a library may take to find its way. BullMQ needs a minute to take up a stalled job.
const shardWaitLimit = 3 * time.Minute

// listWriter appends the tokens 0, 1, 2 and so on to each of shardLists in turn, and records each call.
type listWriter struct {
	t       *testing.T
	library string
	client  clusterClient
	pause   time.Duration // follows each write

	writes    []write      // is indexed by token, and may be read only while the writer is stopped
	successes atomic.Int64 // counts the writes since the last failure
	lastError atomic.Value // holds a string
}

type write struct {
	began, ended time.Time
	err          error
}

// key returns this library's own key in the slot of a list.
func (w *listWriter) key(list string) string { return "{" + list + "}" + w.library }

// start writes in the background, until stop is called or the test ends.
func (w *listWriter) start() (stop func()) {
	ctx, cancel := context.WithCancel(w.t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			w.write()
			time.Sleep(w.pause)
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

func (w *listWriter) write() {
	token, began := len(w.writes), time.Now()
	_, err := w.client("append", w.key(listOf(token)), strconv.Itoa(token))
	w.writes = append(w.writes, write{began, time.Now(), err})
	if err == nil {
		w.successes.Add(1)
		return
	}
	w.successes.Store(0)
	w.lastError.Store(err.Error())
	time.Sleep(100 * time.Millisecond) // some libraries fail at once
}

// awaitWorking waits until each running writer has made five more rounds of the lists without a failure.
func awaitWorking(writers ...*listWriter) {
	for _, w := range writers {
		w.successes.Store(0)
	}
	began := time.Now()
	for _, w := range writers {
		for w.successes.Load() < int64(5*len(shardLists)) {
			if time.Since(began) > shardWaitLimit {
				w.t.Fatalf("%s still fails after %v; last error: %v", w.library, shardWaitLimit, w.lastError.Load())
			}
			time.Sleep(10 * time.Millisecond)
		}
	}
}

// audit reads the lists through do. It returns how often each token is there, and the acknowledged tokens that are not.
func (w *listWriter) audit(do func(args ...string) testkit.Reply) (copies map[int]int, lost []int) {
	copies = map[int]int{}
	for _, list := range shardLists {
		for _, text := range do("LRANGE", w.key(list), "0", "-1").Texts() {
			token, err := strconv.Atoi(text)
			testkit.NoError(w.t, err)
			if token >= len(w.writes) || listOf(token) != list {
				w.t.Fatalf("%s has %d, which nobody has written there", w.key(list), token)
			}
			copies[token]++
		}
	}
	for token, call := range w.writes {
		if call.err == nil && copies[token] == 0 {
			lost = append(lost, token)
		}
	}
	return copies, lost
}
