package migrate

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"sigrun/internal/tools/shared/definitions"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/verify"
)

// This file has the rules about what the target can hold.

// databases refuses a target that lacks a database.
func (c *checker) databases() {
	for _, p := range c.pairs() {
		count := p.to.settings.Field("databases").Int()
		if p.to.info.InCluster() {
			count = max(p.to.settings.Field("cluster-databases").Int(), 1)
		}
		for _, db := range slices.Sorted(maps.Keys(p.from.info.Databases())) {
			needed := p.Selection.TargetOf(db)
			isUsed := len(c.surveys[p.index].examples[db]) > 0 || p.Selection.HasDB(db) && len(p.Selection.Match) == 0
			if isUsed && count > 0 && int64(needed) >= count {
				c.refuse("The source uses database %d, but the target has only %d databases. To copy one database "+
					"into another, add their numbers to the URLs.", needed, count)
				return
			}
		}
	}
}

// memoryGap is the name of the gap for a target that is too small.
const memoryGap = "memory"

// memory compares the share of the data that each primary of the target would get with its limit. The estimate leaves
// out all overhead, so that it refuses only a target that would have to compress the data.
func (c *checker) memory() {
	for _, to := range c.target.primaries {
		needed := to.info.Int("used_memory_startup")
		if !c.options.Selection.IsAll() { // the other keys stay, and must not be evicted
			needed = countedMemory(to.info) + to.info.ColdBytes()
		}
		for i, from := range c.source.primaries {
			needed += c.shareOf(from, c.surveys[i], to)
		}
		limit := cmp.Or(to.info.Int("maxmemory"), to.info.Int("total_system_memory"))
		if !c.limitsTarget() {
			limit += to.info.TierCapacity()
		}
		if c.isGoingBack() {
			limit += wayBackSlack(to.info)
		}
		if limit == 0 || needed <= limit || c.Source.Keys == 0 {
			continue
		}
		text := fmt.Sprintf("The data may not fit: %s would need about %s, and has room for %s.",
			to.Addr, megabytes(needed), megabytes(limit))
		if c.limitsTarget() {
			text += " With --no-way-back, it may compress values and use its tier."
		}
		if c.Method == byReplication { // the cutover looks at the real size
			c.warn("%s", text)
		} else {
			c.gaps[memoryGap] = text
		}
	}
}

// shareOf estimates how many bytes of a primary's data go to a primary of the target, by the number of keys.
func (c *checker) shareOf(from *server, survey *keySurvey, to *server) int64 {
	keys := float64(survey.keysIn(to.slots))
	if selection := c.options.Selection; len(selection.Match) == 0 { // the survey may be a sample
		keys *= float64(selection.MaxKeys(from.info)) / float64(max(survey.seen, 1))
	}
	bytes := from.info.Int("used_memory_dataset") + from.info.ColdBytes()
	if !to.isSigrun() {
		bytes = cmp.Or(from.info.Int(uncompressedSize), bytes)
	}
	return int64(float64(bytes) * keys / float64(max(from.info.Keys(), 1)))
}

// knownModules are the modules whose data the comparison can see. "lua" is Valkey's script engine, and has no data.
var knownModules = []string{"ReJSON", "json", "bf", "search", "timeseries", "vectorset", "lua"}

func addUnknownModules(gaps verify.Gaps, modules []string) {
	for _, name := range modules {
		if !slices.Contains(knownModules, name) {
			gaps["module:"+name] = "The module " + name + " may keep data outside of keys. " + verify.LeftOut
		}
	}
}

// modules looks for module data that the comparison could miss, or that the target could not load.
func (c *checker) modules(from, to *server) {
	addUnknownModules(c.gaps, from.modules)
	if to.setting("rdb-skip-modules") == "yes" && c.Method == byReplication && c.options.Sample > 0 {
		c.gaps["skipped-modules"] = "The target leaves out module data that it cannot load, and a sample may miss that."
	}
	if from.isSigrun() { // it always has its modules, and the trial shows whether their data matters
		return
	}
	for _, name := range from.modules {
		if !slices.Contains(to.modules, name) && name != "lua" {
			c.warn("The target lacks the module %s. The copy fails if the module holds data.", name)
		}
	}
}

// randomTypes are the types whose copies on a replica may differ by chance.
var randomTypes = []string{"TDIS-TYPE", "TopK-TYPE"}

func (c *checker) types(_, _ *server) {
	for _, kind := range randomTypes {
		if c.Types[kind] > 0 && c.Method == byReplication {
			c.warn("Values of the type %s may differ on a replica. The run then needs --accept type:%[1]s.", kind)
		}
	}
}

// definitions checks function libraries and search.
func (c *checker) definitions(from, to *server) {
	if !c.options.Selection.IsAll() {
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
