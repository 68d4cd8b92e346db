package settings

import (
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/shared/dataset"
	"sigrun/test/harness"
)

func TestCopyLeavesOnlyTheSourcesPairs(t *testing.T) {
	source := harness.Sigrun.Start(t, "maxmemory 300mb", "database-maxmemory 1 200mb",
		"database-maxmemory-policy 1 allkeys-lru", "user-maxclients shop 500", "user-max-bulk-len shop 1mb")
	target := harness.Sigrun.StartWithFile(t, "maxmemory 100mb\ndatabase-maxmemory 2 50mb\n"+
		"database-maxmemory-policy 2 noeviction\nuser-maxclients blog 5\nuser-max-commands-per-second blog 10")
	result := copyTo(target, compare(source, target))
	expectNames(t, result.Copied, "database-maxmemory, database-maxmemory-policy, maxmemory, user-max-bulk-len, "+
		"user-max-commands-per-second, user-maxclients")
	testkit.NoError(t, result.Unsaved)
	target.Kill()
	target.Restart()
	expectNames(t, compare(source, target), "")
}

func TestLimitsOfDatabasesAndUsers(t *testing.T) {
	base := read(harness.Sigrun.Start(t))
	with := func(text string) *Server {
		r := Record{Users: base.aclList, Settings: map[string]string{}}
		for line := range strings.SplitSeq(text, "; ") {
			if name, value, ok := strings.Cut(line, " "); ok {
				r.Settings[name] = value
			}
		}
		s, err := base.With(r)
		testkit.NoError(t, err)
		return s
	}
	const (
		cache  = "maxmemory 900000000; maxmemory-policy allkeys-lru"
		queue  = "database-maxmemory 1 1000000; database-maxmemory-policy 1 noeviction"
		limit3 = "the memory limit of database 3"
	)
	oneDB := Options{Keys: dataset.Selection{OneDB: true, SourceDB: 1, TargetDB: 3}}
	whole, some := oneDB, oneDB
	whole.WholeSource, some.Keys.Match = true, []string{"a*"}
	for _, test := range []struct {
		source, target string
		options        Options
		want, text     string
		risk           Risk
	}{
		{cache + "; " + queue, cache, Options{}, "database-maxmemory, database-maxmemory-policy", "", Eviction},
		{"database-maxmemory 1 9", "", Options{}, "database-maxmemory", "", ""},
		{queue, queue, Options{Resharded: true}, "database-maxmemory!", "per primary", ""},

		{queue, cache, oneDB, limit3, "only that database", Eviction},
		{queue, "", some, limit3 + "!", "Other applications", ""},
		{queue, "database-maxmemory 1 7 3 1000000", oneDB, "", "", ""},
		{queue, "database-maxmemory 3 7", oneDB, limit3 + "!", "keeps the limit", ""},
		{cache, "", whole, limit3, "900000000 bytes with allkeys-lru", Eviction},
		{cache, "", oneDB, "maxmemory!, maxmemory-policy!", "all keys", Eviction},
		{"", cache, whole, limit3 + "!", `database-maxmemory-policy "3 noeviction"`, Eviction},
		{"", queue, whole, "", "", ""},

		{"user-maxclients shop 5", "user-maxclients blog 1 shop 5", oneDB, "", "", ""},
		{"user-maxclients shop 5", "user-maxclients blog 1", oneDB, "user-maxclients!", "", ""},
	} {
		t.Run(test.source+" to "+test.target, func(t *testing.T) {
			differences := Compare(with(test.source), with(test.target), test.options)
			expectNames(t, differences, test.want)
			expectText(t, differences, test.text)
			if len(differences) > 0 && differences[0].Risk != test.risk {
				t.Errorf("risk = %q, want %q", differences[0].Risk, test.risk)
			}
		})
	}
}
