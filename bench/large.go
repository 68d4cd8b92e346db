package main

import (
	"fmt"
	"strings"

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

func largeCells() (cells []cell) {
	for _, l := range largeLoads {
		about := fmt.Sprintf("%.32s, where V has %d bytes", l.command, l.size)
		cells = append(cells, cell{l.name, "large", cpuPerOpUnit, low, times(1), times(0.7), l.run, about})
	}
	for _, l := range peakLoads {
		about := "peak resident growth ÷ a value of 200 MB: " + l.commands
		if l.restart {
			about += ", in a server that loads it"
		}
		cells = append(cells, cell{l.name, "peaks", "× value", low, flat(1.2), flat(1.1), l.run, about})
	}
	return append(cells,
		cell{"peak-lrange", "peaks", "× reply", low, flat(1.2), flat(1.1), peakOfReply,
			"the same for LRANGE of 100 MB"},
		cell{"peak-flood", "peaks", "× limit", low, flat(1.5), flat(1.25), flood,
			"peak resident size ÷ maxmemory of 100 MB while 200 clients set values of 1 MB"})
}

// withValue splits command into words and replaces V by size bytes of text that LZF
// compresses to about two thirds.
func withValue(command string, size int) []string {
	src, text := rng.New(seed), make([]byte, min(size, 64<<10))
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
func repeated(commands string, size, conns int, n int64) closedLoop {
	each := 1 + strings.Count(commands, andThen)
	return closedLoop{args: withValue(commands, size), conns: conns, pipeline: each, total: n * int64(each),
		numbers: random(largeKeys)}
}

func (l largeLoad) run(r *rig) outcome {
	if strings.Contains(l.name, "tls") {
		return withTLS(l.measure)(r)
	}
	return r.each(r.rounds, l.settings, func(_ int, s *server) float64 {
		subscribe(s, strings.Count(l.command, "PUBLISH"), readBuffer*16)
		return l.measure(s, nil, r.options)
	})
}

// measure returns the CPU microseconds per request, once the server has the memory that it needs.
func (l largeLoad) measure(s *server, dial dialer, o options) float64 {
	keys := min(largeKeys, o.scaled(100))
	for i := int64(0); i < keys && l.fill != ""; i++ {
		fill := strings.Replace(l.fill, "##", fmt.Sprintf("%02d", i), 1)
		s.Do(withValue(fill, l.size)...)
	}
	load := repeated(l.command, l.size, largeConns, o.scaled(largeTraffic/int64(l.bytes)))
	load.dial = dial
	load.numbers = random(keys)

	warmUp := load
	warmUp.total = 3 * keys * int64(load.pipeline)
	warmUp.sendTo(s)
	micros, _ := cpuPerOp(s, load)
	return micros * float64(load.pipeline)
}

func (l peakLoad) run(r *rig) outcome {
	size := int(r.scaled(hugeValue))
	return r.each(1, l.settings, func(_ int, s *server) float64 {
		before := resident(s)
		repeated(l.commands, size, 1, 1).sendTo(s)
		if l.restart {
			s.Kill()
			s.Restart()
		}
		return (peakResident(s) - before) / float64(size)
	})
}

func peakOfReply(r *rig) outcome {
	const size = 1000
	n := r.scaled(100_000)
	return r.each(1, nil, func(_ int, s *server) float64 {
		fillWith(s, "RPUSH k "+strings.Repeat("v", size), n)
		before := resident(s)
		repeated("LRANGE k 0 -1", 1, 1, 1).sendTo(s)
		return (peakResident(s) - before) / float64(n*size)
	})
}

func flood(r *rig) outcome {
	settings := []string{fmt.Sprint("maxmemory ", floodLimit), "maxmemory-policy allkeys-lru"}
	n := r.scaled(10 * floodWriters)
	return r.each(1, settings, func(_ int, s *server) float64 {
		load := repeated("SET k######## V", 1<<20, int(min(n, floodWriters)), n)
		load.numbers = random(1e8)
		load.refusals = true
		load.sendTo(s)
		return peakResident(s) / floodLimit
	})
}
