package cells

import (
	"debug/elf"
	"fmt"
	"path/filepath"
	"time"

	"sigrun/bench/host"
	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// tierCells measure the tier on disk, with 2 GiB of values in a maxmemory of 256 MiB. Valkey has no tier, so the peer's
// column holds what each cell compares with.
var tierCells = []Cell{
	tierCell("off-get", CPUPerOpUnit, Times(1.02), Times(1), besidePrevious("get-p16"),
		"get-p16 without a tier (peer: the build that -previous names)"),
	tierCell("off-set", CPUPerOpUnit, Times(1.02), Times(1), besidePrevious("set-p16"), "the same for set-p16"),
	tierCell("hot-get", CPUPerOpUnit, Times(1.05), Times(1), tierHot.of("get"),
		"GET of values in memory, in pipelines of 16, with 2 GiB in maxmemory 256mb (peer: Sigrun without a limit)"),
	tierCell("hot-set", CPUPerOpUnit, Times(1.05), Times(1), tierHot.of("set"), "the same for SET"),

	tierCell("cold", CPUPerOpUnit, Times(2.5), Times(2), tierCold.of("cpu"),
		"GET of values on disk from 16 clients (peer: GET of values in memory)"),
	tierCell("cold-lone", "µs", Times(1.3), Times(1.1), tierCold.of("lone"),
		"median time of that GET from one client (peer: GET of a value in memory + a direct read of the file)"),
	tierCell("hot-p99", "ms", Times(1.5), Times(1.1), tierCold.of("p99"),
		"p99 of GET of values in memory, beside 16 clients that read from a 5 ms disk (peer: without them)"),
	tierCell("memcached", CPUPerOpUnit, Times(0.8), Times(0.5), tierBesideMemcached.of("p1"),
		"GET of values on disk from 16 clients (peer: memcached with extstore)"),
	tierCell("memcached-p16", CPUPerOpUnit, Times(0.4), Times(0.3), tierBesideMemcached.of("p16"),
		"the same in pipelines of 16"),
	tierCell("kvrocks", CPUPerOpUnit, Times(0.6), Times(0.4), coldBesideKvrocks,
		"GET of values on disk from 16 clients (peer: Kvrocks)"),

	tierCell("fill", CPUPerOpUnit, Times(1.6), Times(1.3), tierLife.of("fill"),
		"SET while those 2 GiB are written at full speed (peer: Sigrun without a limit)"),
	tierCell("save", "s CPU", Times(1.3), Times(1.1), tierLife.of("save"), "BGSAVE of that data (the same peer)"),
	tierCell("load", "s CPU", Times(1.3), Times(1.1), tierLife.of("load"), "a start from that file (the same peer)"),
	tierCell("restart", "s", Times(0.25), Times(0.1), tierLife.of("restart"),
		"from the start to PONG after a clean shutdown (peer: after a kill, when it loads everything)"),
	peakCell("fill", tierLife, "peak resident size and cached pages of the tier during the fill ÷ maxmemory"),
	peakCell("save", tierLife, "the same during the save"),
	peakCell("load", tierLife, "the same during the load"),
	peakCell("primary", tierSync, "the same for the primary during a full sync"),
	peakCell("replica", tierSync, "the same for its replica"),
	tierCell("lost", "keys", noneAtAll, noneAtAll, lostInFill,
		"keys refused in a fill with noeviction, and evicted in one with allkeys-lru"),

	tierCell("key", "B/key", Times(1.25), Times(1.15), tierSpace.of("key"),
		"used_memory per 16-byte key whose value is on disk (peer: with a 16-byte value in memory)"),
	tierCell("written-fill", "× stored", Flat(1.1), Flat(1.05), tierSpace.of("fill"),
		"bytes written to the tier during the fill ÷ bytes of the values that went there"),
	tierCell("written-read", "× stored", Flat(0.02), Flat(0.01), tierSpace.of("read"),
		"bytes written while all keys are read once ÷ bytes of the values in the tier"),
	tierCell("written-replace", "× stored", Flat(2.7), Flat(2.4), writtenByReplacing,
		"tier-written-fill while values are replaced at random, in a file that is 75 % full"),
	{"tier-zipf", "tier", "hits", high, Times(0.95), Times(1), hitsInMemory,
		"share of reads from memory under Zipf 0.99 (peer: exact LRU with as many values)"},
	tierCell("binary", "MB", Flat(0.5), Flat(0.3), binaryGrowth, "growth of the stripped program since -previous"),
}

// noneAtAll bounds a count. Flat(0) would be NoLimit.
var noneAtAll = Flat(0.5)

func tierCell(name, unit string, bar, goal Limit, run rig.Runner, about string) Cell {
	return Cell{"tier-" + name, "tier", unit, low, bar, goal, run, about}
}

func peakCell(stage string, m tierMeasurement, about string) Cell {
	return tierCell("peak-"+stage, "× limit", Flat(1.35), Flat(1.2), m.of("peak-"+stage), about)
}

// outcomes are those of one measurement, by name.
type outcomes = map[string]rig.Outcome

// tierMeasurement serves several cells, because filling a server takes long.
type tierMeasurement func(r *rig.Rig) outcomes

var (
	tierHot             tierMeasurement = rig.Once(measureHot)
	tierCold            tierMeasurement = rig.Once(measureCold)
	tierBesideMemcached tierMeasurement = rig.Once(coldBesideMemcached)
	tierLife            tierMeasurement = rig.Once(measureLife)
	tierSync            tierMeasurement = rig.Once(measureSync)
	tierSpace           tierMeasurement = rig.Once(measureSpace)
)

func (m tierMeasurement) of(name string) rig.Runner {
	return func(r *rig.Rig) rig.Outcome { return m(r)[name] }
}

// tierKeys is the number of keys, whose values take eight times maxmemory.
func tierKeys(o rig.Options) int64 { return 8 * cacheSize(o) / traffic.ValueSize }

// startTiered starts an empty Sigrun with a tier in a new folder.
func startTiered(r *rig.Rig, cores []int, settings ...string) *server {
	scope := r.NewScope()
	k := r.Kinds[ours].With(fmt.Sprint("maxmemory ", cacheSize(r.Options)), "tier-dir "+testkit.Quote(scope.TempDir()))
	s := rig.Pinned(k, cores).Start(scope, settings...)
	if r.Meaningful() && s.Info("tier")["tier_direct_io"] != "1" {
		rig.NotRun("the file system of TMPDIR has no direct I/O")
	}
	return s
}

// startFilled is startTiered with all keys.
func startFilled(r *rig.Rig, settings ...string) *server {
	s := startTiered(r, r.Cores.Server, settings...)
	fillTier(s, r.Options)
	return s
}

func tierFile(s *server) string {
	return filepath.Join(s.Run("CONFIG GET tier-dir").Elems[1].Text, "sigrun.tier")
}

// tierNumber returns a field of INFO tier, whose name is given without the prefix.
func tierNumber(s *server, name string) float64 { return s.Info("tier").Float(s.T(), "tier_"+name) }

// writing returns a load that writes total values as fast as it can.
func writing(p traffic.Protocol, keys traffic.Numbers, total int64) traffic.Checked {
	return traffic.Checked{Protocol: p, Write: true, Conns: 4, Pipeline: 64, Total: total, Keys: keys}
}

// sendChecked runs a load of which nothing may be refused.
func sendChecked(addr string, load traffic.Checked) {
	if refused := rig.Checked(load.Run(addr, func() {}, func() {})); refused > 0 {
		rig.Failf("%d of %d writes were refused", refused, load.Total)
	}
}

// fillTier writes all keys. It returns the CPU microseconds for each, including the work that follows the last reply.
func fillTier(s *server, o rig.Options) float64 {
	before := rig.CPUNanos(s)
	sendChecked(s.Addr, writing(traffic.RESP, &traffic.Counting{}, tierKeys(o)))
	awaitRest(s.Process.Pid, o)
	return float64(rig.CPUNanos(s)-before) / float64(tierKeys(o)) / 1000
}

func awaitRest(pid int, o rig.Options) {
	harness.Must(host.AwaitIdle(pid, o.Settling(300*time.Millisecond)))
}

func expectAllKeys(s *server, o rig.Options) {
	if keys := s.Do("DBSIZE").Int(); int64(keys) != tierKeys(o) {
		rig.Failf("the server has %d of %d keys", keys, tierKeys(o))
	}
}

// besidePrevious is a cell of speed with the previous build as its peer.
func besidePrevious(load string) rig.Runner {
	return func(r *rig.Rig) rig.Outcome {
		own := *r
		own.Kinds[peer], own.Warm = r.PreviousBuild(), rig.Lasting{}
		defer own.Warm.Drop()
		return speed(load)(&own)
	}
}

// binaryGrowth leaves out symbols and debugging information, which only one of the builds may have.
func binaryGrowth(r *rig.Rig) rig.Outcome {
	megabytes := func(k harness.Kind) (size float64) {
		program := rig.Checked(elf.Open(rig.NeedProgram(rig.BinaryOf(k))))
		defer program.Close()
		for _, segment := range program.Progs {
			if segment.Type == elf.PT_LOAD {
				size += float64(segment.Filesz) / 1e6
			}
		}
		return size
	}
	before, now := megabytes(r.PreviousBuild()), megabytes(r.Kinds[ours])
	return rig.Outcome{Peer: rig.None, Ours: now - before, Note: fmt.Sprintf("from %.2f to %.2f MB", before, now)}
}
