package cells

import (
	"cmp"
	"crypto/sha1"
	"fmt"
	"slices"
	"strings"

	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/test/harness"
)

const (
	speedConns = 50
	manyKeys   = 0 // as many as -keys says
	bigKeys    = 10_000
	lcsKeys    = 1000
	sortKeys   = 100
	smallKeys  = 100_000

	limitedUsers = 50_000
)

// loadSpec is the load of one cell of speed.
type loadSpec struct {
	command  string // words; runs of '#' are numbers
	keys     int64  // numbers are drawn below it, or below -keys if it is 0
	pipeline int
	ops      int64
	needs    string // the data set that must be there
	noNils   bool   // every key exists
}

var loads = map[string]loadSpec{
	"set-p1":            {setKey, manyKeys, 1, 400_000, "strings", false},
	"get-p1":            {"GET key:############", manyKeys, 1, 400_000, "strings", true},
	"set-p16":           {setKey, manyKeys, 16, 3_000_000, "strings", false},
	"get-p16":           {"GET key:############", manyKeys, 16, 3_000_000, "strings", true},
	"set-p50":           {setKey, manyKeys, 50, 4_000_000, "strings", false},
	"get-p50":           {"GET key:############", manyKeys, 50, 5_000_000, "strings", true},
	"incr-p16":          {"INCR ctr:############", manyKeys, 16, 2_000_000, "", false},
	"mset10-p16":        {setTen, manyKeys, 16, 300_000, "strings", false},
	"mget10-p16":        {"MGET" + strings.Repeat(" key:############", 10), manyKeys, 16, 300_000, "strings", true},
	"mget100-p16":       {"MGET" + strings.Repeat(" key:############", 100), manyKeys, 16, 60_000, "strings", true},
	"set-ex-p16":        {"SET ttl:############ v EX 1000", manyKeys, 16, 2_000_000, "", false},
	"get4k-p16":         {"GET big:############", bigKeys, 16, 1_000_000, "big", true},
	"lpush-p16":         {"LPUSH mylist abc", manyKeys, 16, 2_000_000, "", false},
	"rpop-p16":          {"RPOP mylist", manyKeys, 16, 2_000_000, "", false},
	"lrange100-p16":     {"LRANGE list 0 99", manyKeys, 16, 200_000, "list", false},
	"sadd-p16":          {"SADD set element:############", manyKeys, 16, 2_000_000, "", false},
	"sismember-p16":     {"SISMEMBER set element:############", manyKeys, 16, 2_000_000, "", false},
	"hset-p16":          {"HSET hash field:############ 0123456789abcdef", manyKeys, 16, 2_000_000, "", false},
	"hget-p16":          {"HGET hash field:############", manyKeys, 16, 2_000_000, "", false},
	"hset-small-p16":    {"HSET small:############ name alice mail a@b.c", smallKeys, 16, 1_000_000, "", false},
	"hgetall-small-p16": {"HGETALL small:############", smallKeys, 16, 1_000_000, "", false},
	"zadd-p16":          {"ZADD zset ############ element:############", manyKeys, 16, 1_000_000, "", false},
	"zscore-p16":        {"ZSCORE zset element:############", manyKeys, 16, 1_000_000, "", false},
	"zrank-p16":         {"ZRANK zset element:############", manyKeys, 16, 1_000_000, "", false},
	"zrangebyscore-p16": {"ZRANGEBYSCORE zset ############ +inf LIMIT 0 10", manyKeys, 16, 500_000, "", false},
	"zrange100-p16":     {"ZRANGE zmix 1###00 1%%%99", manyKeys, 16, 200_000, "zmix", false},
	"zset-mix-p16":      {zsetMix, manyKeys, 16, 400_000, "zmix", false},
	"xadd-p16":          {"XADD stream * field 0123456789abcdef", manyKeys, 16, 1_000_000, "", false},
	"xrange10-p16":      {"XRANGE stream - + COUNT 10", manyKeys, 16, 300_000, "", false},
	"eval-incr-p16":     {evalSHA("incr", "1 called:############"), manyKeys, 16, 1_000_000, "scripts", false},
	"eval-limit-p16":    {evalSHA("limit", "1 called:############"), manyKeys, 16, 1_000_000, "scripts", false},
	"eval-loop-p1":      {evalSHA("loop", "0"), manyKeys, 1, 40_000, "scripts", false},
	"limiter":           {evalSHA("window", "1 user:############ 100"), limitedUsers, 16, 300_000, "scripts", false},
	"lcs-p1":            {"LCS lcs:############ lcs:000000000000", lcsKeys, 1, 60_000, "lcs", true},
	"sort-p1":           {"SORT numbers:############ LIMIT 0 1", sortKeys, 1, 20_000, "numbers", true},

	"json-set":      {setUser, manyKeys, 50, 1_000_000, "json", true},
	"json-get-path": {"JSON.GET user:############ $.address.city", manyKeys, 50, 1_000_000, "json", true},
	"json-get":      {"JSON.GET user:############", manyKeys, 50, 1_000_000, "json", true},
	"json-incr":     {"JSON.NUMINCRBY user:############ $.visits 1", manyKeys, 50, 1_000_000, "json", true},
	"json-large":    {"JSON.ARRAPPEND users $.u############.tags 1", manyKeys, 50, 1_000_000, "json-large", true},

	"ts-avg":    {"TS.RANGE k - + AGGREGATION avg 3600000", 1, 1, 300, "ts-long", false},
	"ts-mrange": {"TS.MRANGE - + AGGREGATION max 10000 FILTER metric=cpu zone!=z0", 1, 1, 50, "ts-many", false},

	"bf-add":    {"BF.ADD new ############:############", manyKeys, 50, 1_000_000, "sketches", true},
	"bf-exists": {"BF.EXISTS known item:############", manyKeys, 50, 1_000_000, "sketches", true},
	"cf-add":    {"CF.ADD cuckoo ############:############", manyKeys, 50, 1_000_000, "sketches", true},
}

// scripts are what the server has got before they are called.
var scripts = map[string]string{
	"incr":  "return redis.call('incr', KEYS[1])",
	"limit": "return redis.call('expire', KEYS[1], 60 + redis.call('incr', KEYS[1]))",
	"loop":  "for i = 1, 10000 do end",
	"sum":   "local n = 0 for i = 1, 10000 do n = n + i % 7 end return redis.call('INCRBY', KEYS[1], n)",

	"window": slidingWindow,
}

// evalSHA is a command that calls a script, as client libraries do.
func evalSHA(name, args string) string {
	return fmt.Sprintf("EVALSHA %x %s", sha1.Sum([]byte(scripts[name])), args)
}

var (
	value64 = strings.Repeat("x", 64)
	setKey  = "SET key:############ " + value64
	setTen  = "MSET" + strings.Repeat(" key:############ "+value64, 10)
)

const zsetMix = "ZADD zmix ############ element:%%%%%%%%%%%% ; ZREM zmix element:############ ; " +
	"ZRANK zmix element:############ ; ZRANGE zmix 1###00 1%%%99"

// dataSets load what cells read.
var dataSets = map[string]func(s *server, o rig.Options){
	"strings":    func(s *server, o rig.Options) { fillKeys(s, "key:############", value64, o.Keys) },
	"full":       fillSmallCache,
	"big":        fillBig,
	"zmix":       func(s *server, o rig.Options) { fillWith(s, "ZADD zmix ############ element:%%%%%%%%%%%%", o.Keys) },
	"lcs":        fillLCS,
	"list":       func(s *server, _ rig.Options) { fillWith(s, "LPUSH list abc", 1000) },
	"numbers":    fillNumbers,
	"scripts":    loadScripts,
	"json":       fillUsers,
	"json-large": fillLargeDocument,
	"ts-long":    fillLongSeries,
	"ts-many":    fillManySeries,
	"sketches":   fillSketches,
}

// fillKeys sets the keys 0 to n-1, all to one value.
func fillKeys(s *server, key, value string, n int64) {
	traffic.Filling([]string{"SET", key, value}, 100, n, &traffic.Counting{}).SendTo(s)
}

// fillWith sends a command n times, with 0, 1, 2, … for its numbers.
func fillWith(s *server, command string, n int64) {
	traffic.Filling(strings.Fields(command), int(min(n, 100)), n, &traffic.Counting{}).SendTo(s)
}

func fillBig(s *server, _ rig.Options) {
	fillKeys(s, "big:############", strings.Repeat("x", 4096), bigKeys)
}

// fillLCS sets strings whose longest common subsequences are short of the whole:
// thirty times one number, a different one for each key.
func fillLCS(s *server, _ rig.Options) {
	for i := range lcsKeys {
		s.Do("SET", fmt.Sprintf("lcs:%012d", i), strings.Repeat(fmt.Sprint(i*7919+104729), 30))
	}
}

func loadScripts(s *server, _ rig.Options) {
	for _, text := range scripts {
		s.Do("SCRIPT", "LOAD", text)
	}
}

// fillNumbers makes lists of 600 numbers in disorder.
func fillNumbers(s *server, _ rig.Options) {
	push := "RPUSH numbers:############"
	for i := range 600 {
		push += " " + fmt.Sprint(i*7919%1000)
	}
	fillWith(s, push, sortKeys)
}

// prepare gives s the data set that l needs.
func (l loadSpec) prepare(s *server, o rig.Options) {
	if l.needs != "" {
		dataSets[l.needs](s, o)
	}
}

// loop is the closed loop that l stands for.
func (l loadSpec) loop(o rig.Options) traffic.ClosedLoop {
	return traffic.ClosedLoop{
		Args:     strings.Fields(l.command),
		Conns:    speedConns,
		Pipeline: l.pipeline,
		Total:    o.Scaled(l.ops),
		Numbers:  traffic.Random(cmp.Or(l.keys, o.Keys)),
		NoNils:   l.noNils,
	}
}

// warmServers returns the servers of the cells that only measure speed, with the data set that l needs. Later cells
// work on what earlier ones have written.
func (l loadSpec) warmServers(r *rig.Rig) [2]*server {
	if len(r.Warm.Pairs) == 0 {
		r.Warm.StartPair(r)
	}
	pair := r.Warm.Pairs[0]
	if !slices.Contains(r.Warm.Sets, l.needs) {
		rig.ForBoth(func(who int) { l.prepare(pair[who], r.Options) })
		r.Warm.Sets = append(r.Warm.Sets, l.needs)
	}
	return pair
}

// speed measures the CPU time of the servers per operation.
func speed(name string) rig.Runner {
	return func(r *rig.Rig) rig.Outcome {
		l := loads[name]
		servers := l.warmServers(r)
		var rates [2]float64
		out := rig.Sample(r.Rounds, func(who int) float64 {
			micros, rate := cpuPerOp(servers[who], l.loop(r.Options))
			rates[who] = max(rates[who], rate)
			return micros
		}).Least()
		out.Note = fmt.Sprintf("op/s %s, %s: ×%.2f", count(rates[peer]), count(rates[ours]), rates[ours]/rates[peer])
		out.Add("ops_per_second", rates)
		return out
	}
}

// cpuPerOp puts load on s, and returns the CPU microseconds of s per operation and the operations per second.
func cpuPerOp(s *server, load traffic.ClosedLoop) (micros, rate float64) {
	var before int64
	ops, took, err := load.Run(s.Addr, func() { before = rig.CPUNanos(s) })
	harness.Must(err)
	return float64(rig.CPUNanos(s)-before) / float64(ops) / 1000, float64(ops) / took.Seconds()
}

// threads compares operations per second with the server and the generator free
// on all cores: default settings against one thread.
func threads(name string) rig.Runner {
	return func(r *rig.Rig) rig.Outcome {
		if len(r.Cores.All) < 2 {
			rig.Failf("needs two cores")
		}
		defer r.Cores.FreeGenerator()()
		const single, several = 0, 1
		withThreads := [2][]string{peer: {"io-threads 2"}}
		l := loads[name]
		return rig.Sample(1, func(who int) float64 {
			settings := [2][]string{single: {"io-threads 1"}, several: withThreads[who]}
			rates := rig.Alternate(r.Rounds, func(which int) float64 {
				s := r.Start(r.KindOnAll(who), settings[which]...)
				defer rig.Stop(s)
				l.prepare(s, r.Options)
				return l.loop(r.Options).Rate(s)
			})
			return slices.Max(rates[several]) / slices.Max(rates[single])
		}).Least()
	}
}

// count writes a large number shortly.
func count(n float64) string {
	switch {
	case n >= 1e6:
		return fmt.Sprintf("%.2f M", n/1e6)
	case n >= 1e3:
		return fmt.Sprintf("%.0f k", n/1e3)
	}
	return fmt.Sprintf("%.0f", n)
}
