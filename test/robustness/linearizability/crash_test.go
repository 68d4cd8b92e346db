package linearizability

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/test/robustness/models"
	"sigrun/test/robustness/variants"
)

const (
	crashClients = 6
	crashSteps   = 25 // calls of each client between two crashes
	crashes      = 2  // in a history
	maxLife      = 30 * time.Millisecond
	manyCrashes  = 500 // seeds, if the whole fault matrix is wanted
)

// crashHistory is a history in which the server dies and comes back.
type crashHistory struct {
	began time.Time
	mu    sync.Mutex
	all   []porcupine.Operation
}

// death is the end of one process.
type death struct {
	done chan struct{}
	at   int64 // when the server was gone; valid once done is closed
}

func (h *crashHistory) now() int64 { return int64(time.Since(h.began)) }

func startCrashing(t *testing.T, edits ...variants.Edit) *testkit.Server {
	if len(edits) > 0 {
		variants.Use(t, edits...)
	}
	return testkit.StartSigrun(t, "--io-threads", "4", "--appendonly", "yes", "--appendfsync", "always")
}

// recordCrashes makes one history on an empty server.
func recordCrashes(t *testing.T, s *testkit.Server, seed uint64) []porcupine.Operation {
	s.Do("FLUSHALL")
	h := &crashHistory{began: time.Now()}
	chance := rng.New(seed)
	for life := range crashes + 1 {
		var all sync.WaitGroup
		end := &death{done: make(chan struct{})}
		for i := range crashClients {
			own := rng.New(chance.Uint64())
			c := testkit.Dial(t, s.Addr)
			all.Go(func() { h.client(c, i, own, int64(life*crashClients+i+1)*1_000_000, end) })
		}
		if life < crashes {
			time.Sleep(time.Duration(chance.Uint64n(uint64(maxLife))))
			s.Kill9()
			end.at = h.now()
		}
		close(end.done)
		all.Wait()
		if life < crashes {
			s.Restart()
		}
	}
	return h.all
}

// client calls until the server is gone. What it has not been told then is booked
// as unknown, and as over when the server was gone.
func (h *crashHistory) client(c *testkit.Client, id int, chance *rng.Source, unique int64, end *death) {
	defer c.Close()
	for range crashSteps {
		steps := models.RandomSteps(chance, func() int64 {
			unique++
			return unique
		})
		o := porcupine.Operation{ClientId: id, Input: steps, Call: h.now()}
		output, err := callSteps(c, steps)
		o.Output, o.Return = output, h.now()
		if err != nil {
			<-end.done
			o.Output, o.Return = models.LostReply, end.at
			if o.Call >= o.Return {
				return // there was nobody to do it
			}
		}
		h.mu.Lock()
		h.all = append(h.all, o)
		h.mu.Unlock()
		if err != nil {
			return
		}
	}
}

// callSteps sends the steps, more than one as a transaction, and returns their
// replies.
func callSteps(c *testkit.Client, steps []models.Step) (string, error) {
	var out []byte
	if len(steps) == 1 {
		out = testkit.AppendCommand(nil, steps[0].Command()...)
	} else {
		out = testkit.AppendCommand(nil, "MULTI")
		for _, a := range steps {
			out = testkit.AppendCommand(out, a.Command()...)
		}
		out = testkit.AppendCommand(out, "EXEC")
	}
	if err := c.SendRaw(out); err != nil {
		return "", err
	}
	if len(steps) > 1 {
		for range len(steps) + 1 {
			if _, err := c.Receive(); err != nil {
				return "", err
			}
		}
	}
	reply, err := c.Receive()
	if err != nil || len(steps) == 1 {
		return models.Plain(reply), err
	}
	var all []string
	for _, elem := range reply.Elems {
		all = append(all, models.Plain(elem))
	}
	return strings.Join(all, ";"), nil
}

// TestCrashes kills the server in the middle of each history, with appendfsync always.
func TestCrashes(t *testing.T) {
	s := startCrashing(t)
	first := firstSeed(t)
	for i := range seedCount(manyCrashes) {
		seed := first + uint64(i)
		history := recordCrashes(t, s, seed)
		if result := porcupine.CheckOperationsTimeout(models.CrashModel, history, checkLimit); result != porcupine.Ok {
			t.Fatalf("seed %d: linearizability check = %s, want Ok; the history is in %s",
				seed, result, keepHistory(t, history))
		}
	}
}

// keepHistory writes a history to a file, in the order of its calls, and returns
// its name.
func keepHistory(t *testing.T, history []porcupine.Operation) string {
	slices.SortFunc(history, func(a, b porcupine.Operation) int { return cmp.Compare(a.Call, b.Call) })
	f, err := os.CreateTemp("", "sigrun-linear-*.txt")
	testkit.NoError(t, err)
	_, err = fmt.Fprintf(f, "cannot be explained from %v on\n", time.Duration(unexplained(history)))
	testkit.NoError(t, err)
	for _, o := range history {
		_, err := fmt.Fprintf(f, "%v to %v, client %d: %s\n",
			time.Duration(o.Call), time.Duration(o.Return), o.ClientId,
			models.CrashModel.DescribeOperation(o.Input, o.Output))
		testkit.NoError(t, err)
	}
	testkit.NoError(t, f.Close())
	return f.Name()
}

// unexplained is the earliest time at which what clients had been told by then can
// not be explained any more.
func unexplained(history []porcupine.Operation) int64 {
	var times []int64
	for _, o := range history {
		times = append(times, o.Return)
	}
	slices.Sort(times)
	i, _ := slices.BinarySearchFunc(times, true, func(now int64, _ bool) int {
		var known []porcupine.Operation
		for _, o := range history {
			if o.Call <= now && o.Return > now {
				o.Output, o.Return = models.LostReply, now
			}
			if o.Call <= now {
				known = append(known, o)
			}
		}
		if porcupine.CheckOperationsTimeout(models.CrashModel, known, checkLimit) == porcupine.Illegal {
			return 0
		}
		return -1
	})
	return times[min(i, len(times)-1)]
}

// TestControlCrashes: a server that answers before it has written is found out.
func TestControlCrashes(t *testing.T) {
	s := startCrashing(t, variants.NoFlush...)
	first := firstSeed(t)
	for i := range 100 {
		history := recordCrashes(t, s, first+uint64(i))
		if porcupine.CheckOperationsTimeout(models.CrashModel, history, checkLimit) == porcupine.Illegal {
			return
		}
	}
	t.Error("100 histories passed, although the server replies before it has written")
}
