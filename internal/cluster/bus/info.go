package bus

import (
	"fmt"
	"time"

	"sigrun/internal/base/num"
	"sigrun/internal/cluster"
	"sigrun/internal/cluster/wire"
)

// stats counts the traffic since the last CONFIG RESETSTAT.
type stats struct {
	sent, received traffic
	overflows      int64 // links closed for exceeding the send buffer limit
}

// traffic counts packets and bytes per packet type.
type traffic struct{ packets, bytes [wire.Types]int64 }

func (t *traffic) count(kind wire.Type, bytes int) {
	t.packets[kind]++
	t.bytes[kind] += int64(bytes)
}

func sum(counts [wire.Types]int64) (total int64) {
	for _, n := range counts {
		total += n
	}
	return total
}

// ResetStats zeroes the traffic counters, for CONFIG RESETSTAT.
func (s *Service) ResetStats() { s.d.step(func(*cluster.Machine) { s.d.stats = stats{} }) }

// Usage returns how many links there are, and how many bytes wait to be sent over them. A nil
// Service has none.
func (s *Service) Usage() (links, bytes int64) {
	if s == nil {
		return 0, 0
	}
	s.d.step(func(m *cluster.Machine) {
		for _, l := range m.Links() {
			links++
			bytes += Unsent(l.Link)
		}
	})
	return links, bytes
}

// FailoverPause reports whether this primary has paused writes for a manual failover, and for how much longer at most.
func (s *Service) FailoverPause() (left time.Duration, paused bool) {
	s.d.step(func(m *cluster.Machine) { left, paused = m.FailoverPause() })
	return left, paused
}

// Down reports whether cluster_state is fail. It needs no worker lock.
func (s *Service) Down() bool { return s.applier.down.Load() }

// AppendInfo appends the text of CLUSTER INFO.
func (s *Service) AppendInfo(b []byte) []byte {
	var nodes cluster.Summary
	var t stats
	s.d.step(func(m *cluster.Machine) {
		nodes = m.Summary()
		t = s.d.stats
	})
	state := "ok"
	if s.Down() { // report the state that clients see; the machine may be slightly ahead
		state = "fail"
	}

	b = append(append(append(b, "cluster_state:"...), state...), "\r\n"...)
	line := func(name string, n int64) {
		b = append(append(append(b, "cluster_"...), name...), ':')
		b = append(num.AppendInt(b, n), "\r\n"...)
	}
	line("slots_assigned", int64(nodes.All.Slots))
	line("slots_ok", int64(nodes.All.Slots-nodes.Suspected.Slots-nodes.Failed.Slots))
	line("slots_pfail", int64(nodes.Suspected.Slots))
	line("slots_fail", int64(nodes.Failed.Slots))
	line("nodes_pfail", int64(nodes.Suspected.Nodes))
	line("nodes_fail", int64(nodes.Failed.Nodes))
	line("voting_nodes_pfail", int64(nodes.Suspected.Voters))
	line("voting_nodes_fail", int64(nodes.Failed.Voters))
	line("known_nodes", int64(nodes.All.Nodes))
	line("size", int64(nodes.All.Voters))
	line("current_epoch", int64(nodes.CurrentEpoch))
	line("my_epoch", int64(nodes.MyEpoch))

	packets := func(direction string, counts [wire.Types]int64) {
		for kind, n := range counts {
			if n > 0 {
				line("stats_messages_"+wire.Type(kind).String()+"_"+direction, n)
			}
		}
		line("stats_messages_"+direction, sum(counts))
	}
	packets("sent", t.sent.packets)
	packets("received", t.received.packets)

	sent, received := t.sent.bytes, t.received.bytes
	line("stats_bytes_sent", sum(sent))
	line("stats_bytes_received", sum(received))
	line("stats_pubsub_bytes_sent", sent[wire.Publish]+sent[wire.PublishShard])
	line("stats_pubsub_bytes_received", received[wire.Publish]+received[wire.PublishShard])
	line("stats_module_bytes_sent", sent[wire.Module])
	line("stats_module_bytes_received", received[wire.Module])
	return fmt.Appendf(b, "total_cluster_links_buffer_limit_exceeded:%d\r\n", t.overflows)
}
