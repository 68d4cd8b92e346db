package exec

import (
	"strings"
	"testing"

	"sigrun/internal/config"
	"sigrun/internal/exec/exectest"
	"sigrun/internal/exec/session"
)

func TestEachSessionGetsItsOwnReplies(t *testing.T) {
	r := newWorkerRig(t)
	a, b := r.Connect(), r.Connect()
	b.Proto3 = true
	for i, s := range []*session.Session{a, b, a} {
		r.w.output.switchTo(s)
		r.w.output.writer.Int(int64(i))
		r.w.output.writer.Null()
	}
	exectest.Equal(t, "RESP2", r.Received(a), ":0 $-1 :2 $-1")
	exectest.Equal(t, "RESP3", r.Received(b), ":1 _")
	exectest.Equal(t, "bytes counted", b.Usage.NetOut, 7)
}

func TestSkipDropsTheNextReplyOnly(t *testing.T) {
	r := newWorkerRig(t)
	s := r.Connect()
	s.Set(session.ReplySkip, true)
	for range 3 {
		r.Run(s, "incr n")
		r.w.output.endReply(s)
	}
	exectest.Equal(t, "replies", r.Received(s), ":1 :3")
}

func TestLargeStringBypassesTheBuffer(t *testing.T) {
	r := newWorkerRig(t)
	s := r.Connect()
	heap := r.w.engine.Keyspace.NewHeap()
	block := heap.AllocString(3 << 20) // pinned bytes count a third toward the tick's budget
	large := heap.Space().Bytes(block, 3<<20)
	copy(large, strings.Repeat("v", len(large)))
	r.Run(s, "incr n")
	exectest.Equal(t, "tick ends before", r.w.output.full(), false)
	r.Load(s, "getdel k").W.View(large)
	clear(heap.Space().Bytes(heap.Writable(block, len(large)), len(large)))
	exectest.Equal(t, "size", r.w.output.size(), len("$3145728\r\n\r\n")+len(large))
	exectest.Equal(t, "buffered", string(r.w.output.written()), "$3145728\r\n\r\n")
	exectest.Equal(t, "tick ends after", r.w.output.full(), true)
	r.Run(s, "incr n")
	exectest.Equal(t, "intact and in order", r.Received(s) == ":1 $3145728 "+strings.Repeat("v", len(large))+" :2",
		true)
}

func TestMutedClientGetsNoLargeString(t *testing.T) {
	r := newWorkerRig(t)
	s := r.Connect()
	s.Set(session.ReplyOff, true)
	r.Load(s, "get k").W.View(make([]byte, minSharedOutput))
	r.w.output.endReply(s)
	exectest.Equal(t, "bytes", len(r.Received(s)), 0)
}

func TestReplyOverTheLimitIsNeverSent(t *testing.T) {
	r := newWorkerRig(t)
	s := r.Connect()
	r.Set(config.ClientOutputBufferLimit, "normal 20000 0 0")
	r.Load(s, "get k").W.Raw(strings.Repeat("v", 20000))
	exectest.Equal(t, "bytes", len(r.Received(s)), 0)
	exectest.Equal(t, "closed", s.Conn.Closed(), true)
}

// flushes is a DurableStore that counts the calls of Flush.
type flushes int

func (f *flushes) Flush(uint64) bool { *f++; return true }
func (f *flushes) Safe() uint64      { return 0 }

func TestOnlyTurnsWithOutputAwaitDurability(t *testing.T) {
	r := newWorkerRig(t)
	s := r.Connect()
	var n flushes
	r.w.engine.Durability.SetStore(&n)
	r.w.output.endTurn()
	exectest.Equal(t, "without output", n, 0)
	r.w.output.push(s, []byte("+OK\r\n"))
	r.w.output.endTurn()
	r.w.output.endTurn()
	exectest.Equal(t, "with output in one turn", n, 1)
}

// A client can be killed while its command waits for all partitions. Client libraries repeat a command after a lost
// connection, but pass an error reply on to the application.
func TestKilledClientGetsNoErrorReply(t *testing.T) {
	r := newWorkerRig(t)
	s := r.Connect()
	r.Load(s, "info replication")
	s.Kill(nil)
	r.w.waitOrRefuse(&request{session: s}, r.w.execute())
	exectest.Equal(t, "reply", string(r.w.output.written()), "")
}
