package sharding

import (
	"io"
	"sync"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
	"sigrun/internal/notify/pubsub"
	"sigrun/internal/sys/logs"
)

// A published message goes to the leader of each other shard once the publishing group has committed it. One connection
// per shard keeps the messages in order, and none is sent twice. A shard without a leader has no subscribers either.

// maxOutbox is how many bytes of messages may wait for one shard. Further ones are dropped.
const maxOutbox = 32 << 20

// outbox queues the messages for one shard, encoded as PUBLISH commands.
type outbox struct {
	filled event.Wakeup
	mu     sync.Mutex
	queued []byte
}

// Publish queues a message for all other shards. It implements exec.Cluster. In a quorum group, it is called once the
// message is in the feed.
func (s *Service) Publish(kind pubsub.Kind, channel, message []byte) {
	t := s.leadership.Load()
	if t == nil || kind == pubsub.Shard || s.Current().Map == nil {
		return
	}
	for _, l := range t.links.list() {
		if !l.outbox.add(channel, message) {
			s.ClientLog.Logf(logs.Warning, "Dropping published messages for a shard that is too slow.")
		}
	}
}

func (o *outbox) add(channel, message []byte) (ok bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.queued) >= maxOutbox {
		return false
	}
	o.queued = resp.AppendCommand(o.queued, []byte("PUBLISH"), channel, message)
	o.filled.Raise()
	return true
}

func (o *outbox) take() (messages []byte) {
	o.mu.Lock()
	defer o.mu.Unlock()
	messages, o.queued = o.queued, nil
	return messages
}

// sendMessages empties the outbox until the link ends.
func (l *link) sendMessages() {
	var conn *client.Conn
	var closed chan struct{}
	for l.outbox.filled.Wait(l.ctx) {
		messages := l.outbox.take()
		if len(messages) == 0 || l.t.awaitCommit(l.ctx) != nil {
			continue
		}
		select {
		case <-closed:
			conn = nil
		default:
		}
		if conn == nil {
			conn, closed = l.connectForMessages()
		}
		if conn != nil {
			_ = conn.Socket.SetWriteDeadline(clock.Deadline(streamTimeouts * l.t.s.timeout))
			if _, err := conn.Socket.Write(messages); err != nil {
				conn.Close()
			}
		}
	}
}

// connectForMessages connects to the shard's leader, or returns nil if there is none. closed is closed when the
// connection ends, so that no message goes to a leader that is long gone.
func (l *link) connectForMessages() (conn *client.Conn, closed chan struct{}) {
	contact, ctx := l.destination()
	conn, err := l.t.s.dialShard(ctx, contact.Shard)
	if err != nil {
		return nil, nil
	}
	_ = conn.Send([]string{"CLIENT", "REPLY", "OFF"}) // the reader finds a broken connection too
	closed = make(chan struct{})
	l.t.start(func() {
		_, _ = io.Copy(io.Discard, conn.In)
		conn.Close()
		close(closed)
	})
	return conn, closed
}
