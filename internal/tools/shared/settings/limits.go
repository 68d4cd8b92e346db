package settings

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/config"
	"sigrun/internal/tools/shared/remote"
)

// This file has the rules for the limits of single databases and users. Their settings are lists of pairs, and CONFIG
// SET changes only the pairs that it names.

const (
	databaseLimits   = "database-maxmemory"
	databasePolicies = "database-maxmemory-policy"
)

// pairs returns the value of each database or user.
func (s setting) pairs() map[string]string {
	pairs := map[string]string{}
	for pair := range slices.Chunk(strings.Fields(s.value), 2) {
		pairs[pair[0]] = pair[len(pair)-1]
	}
	return pairs
}

// only returns s without the pairs for the databases or users that other lacks.
func (s setting) only(other setting) setting {
	var words []string
	own := s.pairs()
	for key := range slices.Chunk(strings.Fields(other.value), 2) {
		if value, has := own[key[0]]; has {
			words = append(words, key[0], value)
		}
	}
	return setting{strings.Join(words, " "), s.setter}
}

// replacement returns the value for CONFIG SET that leaves the target with the source's pairs, and no others.
func (c *comparison) replacement(name string) string {
	from, none := c.source.settings[name], "0"
	if name == databasePolicies {
		none = "default"
	}
	words, wanted := strings.Fields(from.value), from.pairs()
	for _, key := range slices.Sorted(maps.Keys(c.target.settings[name].pairs())) {
		if wanted[key] == "" {
			words = append(words, key, none)
		}
	}
	return strings.Join(words, " ")
}

// copyCommand returns the command that gives the target the source's value of a setting.
func (p pair) copyCommand(id config.ID) remote.Command {
	switch {
	case p.name == databaseLimits || p.name == databasePolicies:
		// The server checks these against each other, so they have to change together.
		command := configSet(
			databaseLimits, p.replacement(databaseLimits), databasePolicies, p.replacement(databasePolicies))
		if total := p.pairOf("maxmemory"); total.byHand() == "" {
			command = append(command, total.name, total.from.value)
		}
		return command
	case id.TakesPairs():
		return configSet(p.name, p.replacement(p.name))
	}
	return slices.Concat(p.to.setter, []string{p.from.value})
}

// memoryLimit is what applies to the keys of one database.
type memoryLimit struct {
	bytes  int64 // 0 for none
	policy string
	isOwn  bool // no other database shares it
}

// sharedLimit returns the limit of the databases without one of their own.
func (s *Server) sharedLimit() memoryLimit {
	return memoryLimit{bytes: s.settings["maxmemory"].number(), policy: s.settings["maxmemory-policy"].value}
}

func (s *Server) limitOf(db string) memoryLimit {
	shared, own := s.sharedLimit(), setting{value: s.settings[databaseLimits].pairs()[db]}
	if own.number() == 0 {
		return shared
	}
	return memoryLimit{own.number(), cmp.Or(s.settings[databasePolicies].pairs()[db], shared.policy), true}
}

// growsUnder reports whether a cache with the limit l would grow until its machine is full, under another limit.
func (l memoryLimit) growsUnder(other memoryLimit) bool {
	return l.policy != "noeviction" && l.bytes > 0 && other.bytes == 0
}

// evictsUnlike reports whether one limit evicts a key where the other refuses a write.
func (l memoryLimit) evictsUnlike(other memoryLimit) bool {
	keys, _, _ := strings.Cut(l.policy, "-")
	return l.bytes+other.bytes > 0 && !strings.HasPrefix(other.policy, keys)
}

func (l memoryLimit) riskOf(other memoryLimit) Risk {
	return Eviction.when(l.growsUnder(other) || l.evictsUnlike(other))
}

func (l memoryLimit) String() string {
	switch {
	case l.bytes == 0:
		return "no memory limit"
	case l.isOwn:
		return fmt.Sprintf("their own limit of %d bytes with %s", l.bytes, l.policy)
	}
	return fmt.Sprintf("the server's maxmemory of %d bytes with %s", l.bytes, l.policy)
}

// riskToDatabases returns the risk for the databases that have their own limit on either side.
func (c *comparison) riskToDatabases() (risk Risk) {
	for _, s := range []*Server{c.source, c.target} {
		for db := range s.settings[databaseLimits].pairs() {
			risk = cmp.Or(risk, c.source.limitOf(db).riskOf(c.target.limitOf(db)))
		}
	}
	return risk
}

// LimitName returns the name of the [Difference] in the memory limit and the policy of a database of the target.
func LimitName(db int) string { return "the memory limit of database " + strconv.Itoa(db) }

// database compares the limits of the one database that moves. It returns the settings that this stands in for.
func (c *comparison) database() (covered []string) {
	if !c.Keys.OneDB {
		return nil
	}
	covered = []string{databaseLimits, databasePolicies} // the pairs of the other databases do not matter
	db := strconv.Itoa(c.Keys.TargetDB)
	from, to := c.source.limitOf(strconv.Itoa(c.Keys.SourceDB)), c.target.limitOf(db)
	mayGetLimit := c.target.settings[databaseLimits].shown() && (from.isOwn || c.WholeSource)
	if !from.isOwn && !to.isOwn && !mayGetLimit {
		return covered
	}
	covered = append(covered, "maxmemory", "maxmemory-policy")
	if from.bytes+to.bytes == 0 || to.isOwn && from.bytes == to.bytes && from.policy == to.policy {
		return covered
	}

	d := Difference{
		Kind: Setting, Name: LimitName(c.Keys.TargetDB), Risk: from.riskOf(to),
		Text: fmt.Sprintf("The keys have %v on the source, and %v in database %s of the target.", from, to, db),
	}
	switch obstacle := c.whyNoLimit(from, to); {
	case !mayGetLimit:
	case obstacle != "":
		d.Text += fmt.Sprintf(" %s To choose a limit yourself, send it CONFIG SET %s \"%s SIZE\" %s \"%[3]s %[5]s\".",
			obstacle, databaseLimits, db, databasePolicies, from.policy)
	default:
		d.Text += " A copy gives only that database the source's limit and policy."
		d.commands = []remote.Command{
			configSet(databaseLimits, fmt.Sprint(db, " ", from.bytes), databasePolicies, db+" "+from.policy),
		}
	}
	c.add(d)
	return covered
}

// whyNoLimit says why giving the target's database the source's limit could do harm, or returns "".
func (c *comparison) whyNoLimit(from, to memoryLimit) string {
	info := c.target.info
	// The limit is carved out of what the other databases share. They have to keep a tenth free, or they would soon
	// evict keys or refuse writes because of the move.
	left := cmp.Or(info.Int("shared_maxmemory"), info.Int("total_system_memory")) - from.bytes
	used := info.Int("shared_used_memory") - info.Database(c.Keys.TargetDB).Int("used_memory")
	switch {
	case len(c.Keys.Match) > 0:
		return "Other applications may use that database."
	case to.isOwn:
		return "The target keeps the limit that it has been given."
	case from.bytes == 0:
		return "Only a database with a limit can have its own policy."
	case used > left-left/10:
		return "That limit would leave too little for the target's other databases."
	}
	return c.whyLimitMeansOther(c.source.info)
}
