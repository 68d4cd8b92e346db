package cells

import (
	"fmt"
	"math"
	"strings"
	"time"

	"sigrun/bench/rig"
	"sigrun/bench/traffic"
)

const (
	memoryKeys = 1_000_000
	heapKeys   = 10_000_000
	settleFor  = 10 * time.Second
	settleStep = 300 * time.Millisecond
)

// The commands that write the entries whose memory is measured. A number with a leading 1 fills its width without
// leading zeros, so that it is stored as a number.
const (
	shortString = "SET k############### v###############"
	withTTL     = shortString + " EX 100000"
	integer     = "SET k############### 1#########"
	zsetMember  = "ZADD z 1######### m###############"
	hashField   = "HSET h f############### v###############"
	setMember   = "SADD s m###############"
	listElement = "RPUSH l m###############"
	streamEntry = "XADD x * f v###############"
)

var longString = "SET k############### v" + strings.Repeat("#", 99)

// fill writes n entries with a command, and returns how many it wrote.
func fill(s *server, command string, n int64) int64 {
	var src traffic.Numbers = &pairs{}
	if numbersPerEntry := strings.Count(command+" ", "# "); numbersPerEntry == 1 {
		src = &traffic.Counting{}
	}
	return traffic.Filling(strings.Fields(command), 500, n, src).SendTo(s)
}

// pairs goes through 0, 0, 1, 1, 2, 2, …: a key and its value hold one number.
type pairs struct{ n uint64 }

func (p *pairs) Next() uint64 {
	p.n++
	return (p.n - 1) / 2
}

// bytesPerKey is the resident growth of a fresh server per key.
func bytesPerKey(command string) rig.Runner {
	return func(r *rig.Rig) rig.Outcome {
		return r.Each(1, nil, func(_ int, s *server) float64 {
			idle := settled(s, r.Options)
			wrote := fill(s, command, r.Scaled(memoryKeys))
			return (settled(s, r.Options) - idle) / float64(wrote)
		})
	}
}

// settled waits until the resident size of s stands still, and returns it.
func settled(s *server, o rig.Options) float64 {
	const stillness = 64 << 10 // bytes
	last := math.Inf(1)
	deadline := time.Now().Add(o.Settling(settleFor))
	for {
		time.Sleep(o.Settling(settleStep))
		now := rig.Resident(s)
		if math.Abs(now-last) < stillness || time.Now().After(deadline) {
			return now
		}
		last = now
	}
}

func idleResident(r *rig.Rig) rig.Outcome {
	return r.Each(1, nil, func(_ int, s *server) float64 { return settled(s, r.Options) / 1e6 })
}

func startToPong(r *rig.Rig) rig.Outcome {
	return r.Each(r.Rounds, nil, func(_ int, s *server) float64 { return s.Process.Startup.Seconds() * 1000 })
}

// goHeap fills ours with 10 M keys and asks it what the Go runtime holds, and
// how much CPU the collector took.
func goHeap(r *rig.Rig) rig.Outcome {
	s := r.Start(r.Kind(ours))
	wrote := fill(s, shortString, r.Scaled(heapKeys))
	info := s.Info("everything")
	share := info.Float(r.Scope, "sigrun_gc_cpu_percent")
	perKey := rig.Resident(s) / float64(wrote)
	return rig.Outcome{
		Peer: rig.None,
		Ours: info.Float(r.Scope, "sigrun_go_heap_bytes") / 1e6,
		Note: fmt.Sprintf("GC %s %% of the CPU; %s resident bytes per key", rig.Number(share), rig.Number(perKey)),
		More: map[string]float64{"ours_gc_cpu_percent": share, "ours_resident_bytes_per_key": perKey},
	}
}
