package exec

import (
	"strings"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/exec/exectest"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/memory/budget"
	"sigrun/internal/testkit"
)

// limitRoom puts the rig under a memory limit that leaves room bytes.
func (r *workerRig) limitRoom(room int64) {
	const limit = 256 << 20
	e := r.w.engine
	e.Limiter.Measure = func() int64 { return limit - e.Limiter.Reserve() - room }
	e.Limiter.Configure(limit, true)
	e.Memory = &budget.Pool{Limiter: e.Limiter}
	r.w.settings.Memory = e.Memory
}

func TestIdleClientsDoNotPayForAnActiveOne(t *testing.T) {
	r := newWorkerRig(t)
	reader, subscriber := r.Connect(), r.Connect()
	reader.Usage.Buffers = 40 << 20
	subscriber.Usage.Buffers, subscriber.Usage.Stuck = 5<<10, true
	inspection := Inspection{Tx: r.Tx, worker: r.w}

	r.limitRoom(1 << 20)
	inspection.CloseLargestClients(10 << 20)
	exectest.Equal(t, "the reader is closed in a shortage", reader.Is(session.Closing), false)

	r.limitRoom(-1)
	inspection.CloseLargestClients(10 << 20)
	exectest.Equal(t, "the reader is closed on exhaustion", reader.Is(session.Closing), true)
	exectest.Equal(t, "the subscriber is closed", subscriber.Is(session.Closing), false)
}

// More may be missing than all clients hold, while the memory of earlier victims is still being freed.
func TestClientsWithNegligibleBuffersStay(t *testing.T) {
	r := newWorkerRig(t)
	large, small := r.Connect(), r.Connect()
	large.Usage.Buffers, small.Usage.Buffers = 4<<20, 16<<10
	r.limitRoom(-1)
	Inspection{Tx: r.Tx, worker: r.w}.CloseLargestClients(20 << 20)
	exectest.Equal(t, "the large client is closed", large.Is(session.Closing), true)
	exectest.Equal(t, "the small client is closed", small.Is(session.Closing), false)
}

// A write that the server holds back must not make its client the first to be closed.
func TestWriterThatWaitsForMemoryIsNotStuck(t *testing.T) {
	r := newRig(t, 1, clock.Real)
	value := strings.Repeat("v", 100_000)
	r.State.Set(state.Congested, true)
	defer r.State.Set(state.Congested, false)
	stuck := func() (writer, other bool) {
		var sessions []*session.Session
		r.global(func() { sessions = r.Sessions.Snapshot() })
		for _, s := range sessions {
			measured := make(chan struct{})
			s.Conn.Post(func(*worker) {
				s.Measure()
				writer = writer || s.Usage.Stuck && s.Wait != nil
				other = other || s.Usage.Stuck && s.Wait == nil
				close(measured)
			})
			<-measured
		}
		return writer, other
	}
	r.dialDo("SET", "k", value)
	testkit.Eventually(t, "the write to wait", func() bool { return r.Sessions.Waits.Parked.Load() == 1 })
	stuck() // so the writer's grace period begins first
	_, err := r.dial().Conn().Write([]byte("*2\r\n$4\r\nECHO\r\n$200000\r\n" + value))
	testkit.NoError(t, err)
	testkit.Eventually(t, "the client with half a request to be stuck", func() bool {
		_, other := stuck()
		return other
	})
	writer, _ := stuck()
	exectest.Equal(t, "the writer is stuck", writer, false)
}

func TestRefusedReplyCostsNoOtherClientItsReply(t *testing.T) {
	r := newWorkerRig(t)
	r.Handlers["get"] = func(c *command.Ctx) error {
		c.W.Bulk(make([]byte, 4*tickBudget))
		return nil
	}
	greedy, consumer, job := r.Connect(), r.Connect(), strings.Repeat("j", 2000)
	r.Run(consumer, "rpush jobs "+job)
	r.limitRoom(0)

	r.Run(greedy, "get k")
	if r.w.output.full() { // as in runWindow
		r.NextTick(0)
	}
	r.Run(consumer, "rpop jobs")
	exectest.Contains(t, "the large reply", r.Received(greedy), "-OOM")
	exectest.Equal(t, "the job has arrived", r.Received(consumer) == ":1 $2000 "+job, true)
}
