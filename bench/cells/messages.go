package cells

import (
	"fmt"
	"slices"
	"time"

	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/test/harness"
)

// published measures the CPU time of PUBLISH per message that reaches one of so many
// subscribers of the channel.
func published(subscribers int, messages int64) rig.Runner {
	return func(r *rig.Rig) rig.Outcome {
		return r.Each(r.Rounds, nil, func(_ int, s *server) float64 {
			subscribe(s, subscribers, traffic.ReadBuffer/16)
			publishing := loadSpec{command: "PUBLISH news " + value64, keys: 1, pipeline: 16, ops: messages}
			micros, _ := cpuPerOp(s, publishing.loop(r.Options))
			return micros / float64(subscribers)
		})
	}
}

// subscribe has n clients subscribe to the channel. Each reads so many bytes at a time and throws them away, until s
// is stopped.
func subscribe(s *server, n, buffer int) { subscribeTo(s, "news", n, buffer) }

func subscribeTo(s *server, channel string, n, buffer int) {
	for range n {
		c := s.Dial()
		c.MustDo("SUBSCRIBE", channel)
		harness.Must(c.Conn().SetDeadline(time.Time{}))
		go func() {
			in := make([]byte, buffer)
			for {
				if _, err := c.Conn().Read(in); err != nil {
					return
				}
			}
		}()
	}
}

// The settings that let one see inside, all off and all on.
var (
	instrumentsOff = []string{
		"latency-tracking no",
		"commandlog-execution-slower-than -1",
		"commandlog-request-larger-than -1",
		"commandlog-reply-larger-than -1",
	}
	instrumentsOn = []string{
		"latency-tracking yes",
		"commandlog-execution-slower-than 10000",
		"latency-monitor-threshold 100",
	}
)

// insight measures what GET costs our server with all instruments on, and rules for
// the user, as a multiple of what it costs without.
func insight(r *rig.Rig) rig.Outcome {
	const off, on = 0, 1
	kinds := [2]harness.Kind{
		off: r.Kind(ours).With(instrumentsOff...),
		on:  r.Kind(ours).With(instrumentsOn...).With("metrics-port " + harness.FreePort(r.Scope)),
	}
	gets := loads["get-p16"]
	micros := rig.Alternate(r.Rounds, func(which int) float64 {
		s := r.Start(kinds[which])
		defer rig.Stop(s)
		if which == on {
			s.Run("ACL SETUSER default resetkeys ~key:* ~other:* -@all +@all -flushall")
		}
		gets.prepare(s, r.Options)
		cost, _ := cpuPerOp(s, gets.loop(r.Options))
		return cost
	})
	without, with := slices.Min(micros[off]), slices.Min(micros[on])
	note := fmt.Sprintf("%s, %s µs", rig.Number(without), rig.Number(with))
	return rig.Outcome{Peer: rig.None, Ours: with / without, Note: note}
}
