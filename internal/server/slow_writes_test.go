package server

import (
	"fmt"
	"testing"

	"sigrun/internal/net/netio"
	"sigrun/internal/testkit"
)

// slowWriters are clients of a primary with a replica. Each has a shard to itself, and has had one slow write there.
type slowWriters struct {
	*slowRig
	replica *slowRig
	writes  *trap
	reads   *trap // for SMEMBERS
	multi   bool  // each write is in a transaction
	keys    []string
	clients []*testkit.Client
}

// withSlowWriters runs f with each driver and four writers.
func withSlowWriters(t *testing.T, multi bool, f func(w *slowWriters)) {
	const writers = 4
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		w := &slowWriters{slowRig: r, replica: startSlow(t, netio.DriverAuto, 1), multi: multi}
		startFollowing(t, w.replica.look, r.look, r.addr)
		w.writes, w.reads = r.trap("sunionstore"), r.trap("smembers")
		for i := range writers {
			w.keys = append(w.keys, r.keyApart(fmt.Sprint("set", i, ":"), w.keys...))
			w.clients = append(w.clients, r.dial())
			w.begin(i)
		}
		r.await("sigrun_slow_commands", writers) // nobody knew that these would be slow
		w.end(0, 1, 2, 3)
		testkit.Eventually(t, "a quick read by each", w.readQuickly)
		f(w)
		testkit.NoError(t, w.replica.Close())
	})
}

// readQuickly has each client read, and reports whether all were quick. They would otherwise be held back whenever the
// tick of replication waits for all shards. A quick read says nothing about a client's writes.
func (w *slowWriters) readQuickly() bool {
	before := w.look.InfoInt("sigrun_hand_overs")
	for i, c := range w.clients {
		c.MustDo("LRANGE", w.keys[i], "0", "1")
	}
	return w.look.InfoInt("sigrun_hand_overs") == before
}

func (w *slowWriters) send(i int) {
	line := "SUNIONSTORE " + w.keys[i] + " " + w.keys[i]
	if w.multi {
		w.clients[i].MustDo("MULTI")
		send(w.t, w.clients[i], line, "EXEC")
		receive(w.t, w.clients[i], "QUEUED")
	} else {
		send(w.t, w.clients[i], line)
	}
}

// begin has client i send its write, which must not wait.
func (w *slowWriters) begin(i int) {
	w.send(i)
	w.writes.await()
}

// queue has these clients send their writes, which must wait. No other client is parked.
func (w *slowWriters) queue(clients ...int) {
	for n, i := range clients {
		w.send(i)
		w.await("sigrun_parked_clients", n+1)
	}
}

// end lets the running writes go on, and checks that they were those of these clients.
func (w *slowWriters) end(clients ...int) {
	for range clients {
		w.writes.letGo()
	}
	for _, i := range clients {
		receive(w.t, w.clients[i], "0")
	}
}

func TestRepeatedSlowWritesTakeTurnsForReplicas(t *testing.T) {
	takeTurns := func(w *slowWriters) {
		w.begin(0)
		w.queue(1, 2, 3)
		for waiting := 2; waiting >= 0; waiting-- {
			w.writes.letGo()
			w.writes.await()
			w.await("sigrun_parked_clients", waiting)
			if n := len(w.writes.entered); n > 0 {
				w.t.Fatalf("%d writes run side by side", n+1)
			}
		}
		w.writes.letGo()
		for _, c := range w.clients {
			receive(w.t, c, "0")
		}
	}
	t.Run("plain", func(t *testing.T) { withSlowWriters(t, false, takeTurns) })
	t.Run("multi", func(t *testing.T) { withSlowWriters(t, true, takeTurns) })
}

func TestOnlyRepeatedSlowWritesWaitForReplicas(t *testing.T) {
	withSlowWriters(t, false, func(w *slowWriters) {
		w.begin(0)
		w.clients[1].MustDo("LTRIM", w.keys[1], "0", "1")
		w.queue(2)

		w.replica.look.MustDo("REPLICAOF", "NO", "ONE")
		w.writes.await()
		w.end(0, 2)
	})
}

func TestKilledClientLosesItsTurn(t *testing.T) {
	withSlowWriters(t, false, func(w *slowWriters) {
		w.begin(0)
		w.queue(1, 2)
		w.look.MustDo("CLIENT", "KILL", "ADDR", w.clients[1].Conn().LocalAddr().String())
		w.clients[1].ReadAll()
		w.end(0)
		w.writes.await()
		w.end(2)
	})
}

func TestWriteWhoseShardIsHeldLosesItsTurn(t *testing.T) {
	withSlowWriters(t, false, func(w *slowWriters) {
		w.begin(0)
		w.start(w.reads, "SMEMBERS "+w.keys[1])
		w.queue(1, 2)
		w.end(0)
		w.writes.await()
		w.end(2)

		w.reads.letGo()
		w.writes.await()
		w.end(1)
	})
}
