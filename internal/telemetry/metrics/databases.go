package metrics

import (
	"strconv"
	"strings"
)

// namedDatabases is how many databases get a label of their own without having a limit. The others add up to one
// series. The choice goes by the number, so that no series comes and goes with the load.
const namedDatabases = 64

// databaseFigures are the metrics for the parts of a line in INFO databases.
var databaseFigures = [...]struct {
	part, metric, help string
	kind               metricType
}{
	{"keys", "sigrun_database_keys", "Keys in a database.", gauge},
	{"used_memory", "sigrun_database_memory_used_bytes", "Memory that a database takes, with its indexes.", gauge},
	{"tier_bytes", "sigrun_database_tier_bytes", "Disk space that a database takes in the tier.", gauge},
	{"keyspace_hits", "sigrun_database_keyspace_hits_total", "Reads in a database that found their key.", counter},
	{"keyspace_misses", "sigrun_database_keyspace_misses_total", "Reads in a database that found no key.", counter},
	{"evicted_keys", "sigrun_database_evicted_keys_total", "Keys that a database has evicted.", counter},
	{"expired_keys", "sigrun_database_expired_keys_total", "Keys that have expired in a database.", counter},
}

// databaseSums is the databaseFigures of the databases without a label.
type databaseSums [len(databaseFigures)]float64

// databaseUsage adds the metrics for a field of INFO databases.
func (p *page) databaseUsage(name, value string) {
	db, isDatabase := strings.CutPrefix(name, "database_")
	if !isDatabase {
		p.described("sigrun_"+name+"_bytes", "From the field "+name+" of INFO databases.", gauge, number(value))
		return
	}
	var figures databaseSums
	for i, f := range databaseFigures {
		figures[i] = number(part(value, f.part))
	}
	limit := number(part(value, "maxmemory"))
	if n, _ := strconv.Atoi(db); n >= namedDatabases && limit == 0 {
		for i, v := range figures {
			p.otherDatabases[i] += v
		}
		return
	}
	p.addDatabase(db, figures)
	if limit > 0 {
		which := labels("db", db, "policy", part(value, "maxmemory_policy"))
		p.add("sigrun_database_memory_max_bytes", gauge, which, limit)
		p.add("sigrun_database_full_ratio", gauge, which, number(part(value, "full_percent"))/100)
	}
}

func (p *page) addDatabase(db string, figures databaseSums) {
	for i, f := range databaseFigures {
		p.add(f.metric, f.kind, labels("db", db), figures[i])
		p.byName[f.metric].help = f.help
	}
}

// addOtherDatabases is called after the last line of INFO databases.
func (p *page) addOtherDatabases() {
	if p.otherDatabases != (databaseSums{}) {
		p.addDatabase("other", p.otherDatabases)
	}
}
