package migrate

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/dataset"
	"sigrun/internal/tools/shared/definitions"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/settings"
	"sigrun/internal/tools/shared/verify"
)

// This file has the rules about what the target can hold.

// databases refuses a target that lacks a database. If it does not say how many it has, the trial finds out.
func (c *checker) databases() {
	for _, p := range c.pairs() {
		count := p.to.settings.Field("databases").Int()
		if p.to.info.InCluster() {
			count = max(p.to.settings.Field("cluster-databases").Int(), 1)
		}
		for _, db := range slices.Sorted(maps.Keys(p.from.info.Databases())) {
			needed := p.Selection.TargetOf(db)
			isUsed := len(c.surveys[p.index].examples[db]) > 0 || p.Selection.HasDB(db) && !hasPatterns(p.Selection)
			if isUsed && count > 0 && int64(needed) >= count {
				c.refuse("The source uses database %d, but the target has only %d databases. To copy one database "+
					"into another, add their numbers to the URLs.", needed, count)
				return
			}
		}
	}
}

// The names of the gaps for a target that is too small: by an estimate, and once it has the data.
const (
	memoryGap = "memory"
	roomGap   = "room"
)

// countedMemory returns the bytes that a server compares with its maxmemory.
func countedMemory(info client.Info) int64 {
	return info.Int("used_memory") - info.Int("mem_not_counted_for_evict")
}

// dataMemory is countedMemory without the replication backlog, which only Sigrun does not count.
func dataMemory(info client.Info) int64 {
	if info.IsSigrun() {
		return countedMemory(info)
	}
	return countedMemory(info) - min(info.Int("mem_replication_backlog"), info.Int("repl_backlog_size"))
}

// poolFor is Selection.Pool by dataMemory.
func poolFor(keys dataset.Selection, addr string, info client.Info) dataset.Pool {
	p := keys.Pool(addr, info)
	p.Used -= countedMemory(info) - dataMemory(info)
	return p
}

// roomToGoOn returns how many bytes each primary of the target must have free: half of its share of what the source
// has, because servers need different amounts for the same data. It is huge if the source has no limit, or if the
// target has other applications.
func (j *job) roomToGoOn(ctx context.Context) (free int64, err error) {
	for _, p := range j.source.primaries {
		if p.info.Int("maxmemory") == 0 || !j.options.Selection.IsAll() {
			return math.MaxInt64, nil
		}
		info, err := p.Info(ctx, "everything")
		if err != nil {
			return 0, err
		}
		free += max(info.Int("maxmemory")-dataMemory(info), 0)
	}
	return free / 2 / int64(len(j.target.primaries)), nil
}

// shortage says why a pool on the primary with the INFO to cannot go on with what it uses, or returns "". It needs the
// room from roomToGoOn, but never more than a tenth of its limit.
func (j *job) shortage(to client.Info, p dataset.Pool, room int64) string {
	limit := cmp.Or(p.Limit, to.Int("total_system_memory"))
	advice := "Raise its " + p.Setting
	room = min(room, limit/10)
	isCache := strings.HasPrefix(p.Policy, "allkeys") && !p.IsShared
	switch isFull := isCache || room < limit/100; {
	case isFull && j.isGoingBack():
		room = -limit / 4
	case isFull:
		room = -limit / 100 // a full server hovers around its limit
	case !to.IsSigrun() && (to["repl_backlog_active"] == "1" || j.chooseMethod() == byReplication):
		room += to.Int("repl_backlog_size")
		advice += ", or lower its repl-backlog-size, which is " + megabytes(to.Int("repl_backlog_size"))
	}
	if j.limitsTarget() {
		advice += ", or pass --no-way-back, so that it may compress values and use its tier"
	} else {
		limit += p.Tier
	}
	if p.Used+room <= limit {
		return ""
	}
	return fmt.Sprintf("about %s to go on, and has %s. %s.", megabytes(p.Used+room), megabytes(limit), advice)
}

// memory compares the share of the data that each primary of the target would get with its limit. The estimate leaves
// out all overhead, so that it refuses only a target that would have to compress the data.
func (c *checker) memory(ctx context.Context) error {
	room, err := c.roomToGoOn(ctx)
	for _, to := range c.target.primaries {
		info, p := to.info, c.futurePool(to)
		if !info.Follows(c.source.primaries[0].info) { // or it has the data already
			for _, survey := range c.surveys {
				p.Used += c.shareOf(survey, to)
			}
		}
		hidesSize := c.source.any(func(s *serverFacts) bool { return s.info["used_memory"] == "" })
		if info["maxmemory"] == "" || hidesSize && p.Limit != 0 {
			c.gaps[memoryGap] = "A server hides its memory, so check yourself that the data fits."
		} else if text := c.shortage(info, p, room); text != "" && c.Source.Keys > 0 {
			c.gaps[memoryGap] = "The data may not fit: " + p.Name + " would need " + text
		}
	}
	return err
}

// futurePool returns the pool for the keys as it will be when the copy begins.
func (c *checker) futurePool(to *server) dataset.Pool {
	keys, from := c.options.Selection, c.source.primaries[0].info
	p := poolFor(keys, to.Addr, to.info)
	copies := func(name string) bool {
		return c.setUps.copy(func(d settings.Difference) bool { return d.Name == name })
	}
	switch {
	case copies("maxmemory"):
		p.Limit = from.Int("maxmemory")
	case copies(settings.LimitName(keys.TargetDB)):
		source := poolFor(keys.Reversed(), "", from)
		p = keys.OwnPool(to.Addr, to.info, keys.TargetDB, source.Limit)
		p.Policy = source.Policy
	}
	switch {
	case p.IsShared, to.info.Follows(from): // the other keys stay, and must not be evicted
	case keys.OneDB:
		p.Used = 0
	default:
		p.Used = to.info.Int("used_memory_startup")
	}
	return p
}

// measureRoom adds a gap if a primary of the target, which has the data, would soon refuse writes or evict keys.
func (j *job) measureRoom(ctx context.Context, gaps verify.Gaps) error {
	room, err := j.roomToGoOn(ctx)
	for _, to := range j.target.primaries {
		info, infoErr := to.Info(ctx, "everything")
		if err = cmp.Or(err, infoErr); err != nil {
			return err
		}
		info["maxmemory"] = cmp.Or(to.changes.found["maxmemory"], info["maxmemory"]) // prepareTarget may have raised it
		keys := j.options.Selection
		pools := []dataset.Pool{poolFor(keys, to.Addr, info)}
		if !keys.OneDB {
			pools = slices.AppendSeq(pools, maps.Values(keys.OwnPools(to.Addr, info)))
		}
		for _, p := range pools {
			if text := j.shortage(info, p, room); text != "" {
				addTo(gaps, roomGap, p.Name+" needs "+text)
			}
		}
	}
	return nil
}

// shareOf estimates how many bytes of a primary's data go to a primary of the target, by the number of keys.
func (c *checker) shareOf(from *keySurvey, to *server) int64 {
	keys := float64(from.keysIn(to.slots))
	if selection := c.options.Selection; !hasPatterns(selection) { // the survey may be a sample
		keys *= float64(selection.MaxKeys(from.info)) / float64(max(from.seen, 1))
	}
	bytes := min(from.info.Int("used_memory_dataset"), dataMemory(from.info)) + from.info.ColdBytes()
	if !to.isSigrun() {
		bytes = cmp.Or(from.info.Int("sigrun_uncompressed_bytes"), bytes)
	}
	return int64(float64(bytes) * keys / float64(max(from.info.Keys(), 1)))
}

// knownModules are the modules whose data the comparison can see. "lua" is Valkey's script engine, and has no data.
var knownModules = []string{"ReJSON", "json", "bf", "search", "timeseries", "vectorset", "lua"}

func addUnknownModules(gaps verify.Gaps, modules []string) {
	for _, name := range modules {
		if name == "" {
			gaps["modules"] = "The source hides its modules, which may keep data outside of keys. " + verify.LeftOut
		} else if !slices.Contains(knownModules, name) {
			gaps["module:"+name] = "The module " + name + " may keep data outside of keys. " + verify.LeftOut
		}
	}
}

// modules looks for module data that the comparison could miss. The trial shows whether the target can load it.
func (c *checker) modules(from, to *server) {
	addUnknownModules(c.gaps, from.modules)
	if to.setting("rdb-skip-modules") == "yes" && c.Method == byReplication && c.options.Sample > 0 {
		c.gaps["skipped-modules"] = "The target leaves out module data that it cannot load, and a sample may miss that."
	}
}

// definitions checks function libraries and search.
func (c *checker) definitions(from, to *server) {
	if !c.takesWholeSource() {
		return
	}
	c.definitionsOf("source", from.serverFacts)
	if !to.info.IsReplica() { // a replica may be loading, and answer nothing; the comparison will ask again
		c.definitionsOf("target", to.serverFacts)
	}
	if to.hasSearch {
		return
	}
	for name := range from.outline.Objects {
		c.gaps[name] = fmt.Sprintf("%q cannot be copied, because the target has no search.", name)
	}
}

// definitionsOf notes what one server does not reveal about its functions and its search. If a snapshot can show the
// rest about search, that is a warning about its cost instead of a gap.
func (c *checker) definitionsOf(side string, s *serverFacts) {
	// A server that is too old for functions matters only if there are some to copy.
	if err := s.libraries.Err; err != nil && (!remote.Unknown(err) || c.Source.Libraries > 0) {
		c.gaps.AddFunctions(err)
	}

	onlyOutline := s.outline.Gaps[definitions.Details] != ""
	mayHideDictionaries := s.hasSearch && !s.isSigrun() && c.Method != byReplication
	canSnapshot := s.noPsync == nil && !c.options.accepts(definitions.Details)
	if canSnapshot && (onlyOutline || mayHideDictionaries) {
		c.warn("The %s may have to fork, because full search definitions can only be read from a snapshot. --accept "+
			"%s avoids the fork.",
			side, definitions.Details)
		return
	}
	maps.Copy(c.gaps, s.outline.Gaps)
}
