package cells

import (
	"fmt"
	"strings"

	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/internal/base/rng"
)

// largeLoad is a load whose requests or replies are large. In its commands the word V stands
// for a value of size bytes.
type largeLoad struct {
	name     string
	size     int
	bytes    int    // of one request or reply
	fill     string // is run for each key before the load
	command  string
	settings []string
}

var largeLoads = []largeLoad{
	{"setex-80k", 80e3, 80e3, "", "SETEX k## 1000 V", nil},
	{"set-300k", 300e3, 300e3, "", "SET k## V", nil},
	{"set-1m", 1e6, 1e6, "", "SET k## V", nil},
	{"set-10m", 10e6, 10e6, "", "SET k## V", nil},
	{"setex-aof-2m", 2e6, 2e6, "", "SETEX k## 1000 V", withAOF("no")},
	{"set-multi-1m", 1e6, 1e6, "", "MULTI ; SET k## V ; EXEC", nil},
	{"set-tls-1m", 1e6, 1e6, "", "SET k## V", nil},
	{"mset-20x50k", 50e3, 1e6, "", "MSET" + strings.Repeat(" k## V", 20), nil},
	{"hset-1m", 1e6, 1e6, "", "HSET k## field V", nil},
	{"rpush-1m", 1e6, 1e6, "", "RPUSH k## V ; LTRIM k%% -1 -1", nil},
	{"xadd-1m", 1e6, 1e6, "", "XADD k## MAXLEN 1 * field V", nil},
	{"publish-1m", 1e6, 1e6, "", "PUBLISH news V", []string{"client-output-buffer-limit pubsub 0 0 0"}},
	{"get-80k", 80e3, 80e3, "SET k## V", "GET k##", nil},
	{"get-1m", 1e6, 1e6, "SET k## V", "GET k##", nil},
	{"get-10m", 10e6, 10e6, "SET k## V", "GET k##", nil},
	{"get-tls-1m", 1e6, 1e6, "SET k## V", "GET k##", nil},
	{"get-tls-10m", 10e6, 10e6, "SET k## V", "GET k##", nil},
	{"lrange-300k", 1000, 300e3, "RPUSH k##" + strings.Repeat(" V", 300), "LRANGE k## 0 -1", nil},
	{"lrange-5m", 100e3, 5e6, "RPUSH k##" + strings.Repeat(" V", 50), "LRANGE k## 0 -1", nil},
	{"lrange-tls-5m", 100e3, 5e6, "RPUSH k##" + strings.Repeat(" V", 50), "LRANGE k## 0 -1", nil},
	{"lrange-10m", 100e3, 10e6, "RPUSH k##" + strings.Repeat(" V", 100), "LRANGE k## 0 -1", nil},
}

const (
	largeConns   = 4
	largeKeys    = 8
	largeTraffic = 1.2e9 // bytes in a round; shorter ones are mostly noise
	hugeValue    = 200e6 // bytes
	floodWriters = 200
	floodLimit   = 100 << 20 // maxmemory
)

// peakLoad is what happens to one huge value while the resident size is watched.
type peakLoad struct {
	name     string
	commands string
	settings []string
	restart  bool // what counts is a second server that loads the files
}

var peakLoads = []peakLoad{
	{"peak-set-get", "SET k V ; GET k", nil, false},
	{"peak-multi", "MULTI ; SET k V ; GET k ; EXEC", nil, false},
	{"peak-aof", "SET k V EX 1000", withAOF("no"), false},
	{"peak-save", "SET k V ; SAVE", nil, false},
	{"peak-load", "SET k V ; SAVE", nil, true},
	{"peak-load-aof", "SET k V", withAOF("no"), true},
}

func largeCells() (cells []Cell) {
	for _, l := range largeLoads {
		about := fmt.Sprintf("%.32s, where V has %d bytes", l.command, l.size)
		cells = append(cells, Cell{l.name, "large", CPUPerOpUnit, low, Times(1), Times(0.7), l.run, about})
	}
	for _, l := range peakLoads {
		about := "peak resident growth ÷ a value of 200 MB: " + l.commands
		if l.restart {
			about += ", in a server that loads it"
		}
		cells = append(cells, Cell{l.name, "peaks", "× value", low, Flat(1.2), Flat(1.1), l.run, about})
	}
	return append(cells,
		Cell{"peak-lrange", "peaks", "× reply", low, Flat(1.2), Flat(1.1), peakOfReply,
			"the same for LRANGE of 100 MB"},
		Cell{"peak-flood", "peaks", "× limit", low, Flat(1.5), Flat(1.25), flood,
			"peak resident size ÷ maxmemory of 100 MB while 200 clients set values of 1 MB"})
}

// withValue splits command into words and replaces V by size bytes of text that LZF
// compresses to about two thirds.
func withValue(command string, size int) []string {
	src, text := rng.New(traffic.Seed), make([]byte, min(size, 64<<10))
	for i := range text {
		text[i] = 'a' + byte(src.Uint64()%8)
	}
	value := strings.Repeat(string(text), size/len(text)+1)[:size]
	words := strings.Fields(command)
	for i, word := range words {
		if word == "V" {
			words[i] = value
		}
	}
	return words
}

// repeated is a load in which conns clients send commands n times in all.
func repeated(commands string, size, conns int, n int64) traffic.ClosedLoop {
	each := 1 + strings.Count(commands, traffic.AndThen)
	return traffic.ClosedLoop{Args: withValue(commands, size), Conns: conns, Pipeline: each, Total: n * int64(each),
		Numbers: traffic.Random(largeKeys)}
}

func (l largeLoad) run(r *rig.Rig) rig.Outcome {
	if strings.Contains(l.name, "tls") {
		return withTLS(l.measure)(r)
	}
	return r.Each(r.Rounds, l.settings, func(_ int, s *server) float64 {
		subscribe(s, strings.Count(l.command, "PUBLISH"), traffic.ReadBuffer*16)
		return l.measure(s, nil, r.Options)
	})
}

// measure returns the CPU microseconds per request, once the server has the memory that it needs.
func (l largeLoad) measure(s *server, dial traffic.Dialer, o rig.Options) float64 {
	keys := min(largeKeys, o.Scaled(100))
	for i := int64(0); i < keys && l.fill != ""; i++ {
		fill := strings.Replace(l.fill, "##", fmt.Sprintf("%02d", i), 1)
		s.Do(withValue(fill, l.size)...)
	}
	load := repeated(l.command, l.size, largeConns, o.Scaled(largeTraffic/int64(l.bytes)))
	load.Dial = dial
	load.Numbers = traffic.Random(keys)

	warmUp := load
	warmUp.Total = 3 * keys * int64(load.Pipeline)
	warmUp.SendTo(s)
	micros, _ := cpuPerOp(s, load)
	return micros * float64(load.Pipeline)
}

func (l peakLoad) run(r *rig.Rig) rig.Outcome {
	size := int(r.Scaled(hugeValue))
	return r.Each(1, l.settings, func(_ int, s *server) float64 {
		before := rig.Resident(s)
		repeated(l.commands, size, 1, 1).SendTo(s)
		if l.restart {
			s.Kill()
			s.Restart()
		}
		return (rig.PeakResident(s) - before) / float64(size)
	})
}

func peakOfReply(r *rig.Rig) rig.Outcome {
	const size = 1000
	n := r.Scaled(100_000)
	return r.Each(1, nil, func(_ int, s *server) float64 {
		fillWith(s, "RPUSH k "+strings.Repeat("v", size), n)
		before := rig.Resident(s)
		repeated("LRANGE k 0 -1", 1, 1, 1).SendTo(s)
		return (rig.PeakResident(s) - before) / float64(n*size)
	})
}

func flood(r *rig.Rig) rig.Outcome {
	settings := []string{fmt.Sprint("maxmemory ", floodLimit), "maxmemory-policy allkeys-lru"}
	n := r.Scaled(10 * floodWriters)
	return r.Each(1, settings, func(_ int, s *server) float64 {
		load := repeated("SET k######## V", 1<<20, int(min(n, floodWriters)), n)
		load.Numbers = traffic.Random(1e8)
		load.Refusals = true
		load.SendTo(s)
		return rig.PeakResident(s) / floodLimit
	})
}
