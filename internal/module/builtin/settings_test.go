package builtin_test

import (
	"fmt"
	"strings"
	"testing"

	"sigrun/internal/config"
	"sigrun/internal/module/builtin"
	"sigrun/internal/testkit"
)

func TestLoadModuleLinesSetSettings(t *testing.T) {
	for _, c := range []struct{ folder, line, setting, want string }{
		{"search", "/opt/redisearch.so MINPREFIX 3", "search-min-prefix", "3"},
		{"search", "/opt/redisearch.so MAXEXPANSIONS 7", "search-max-prefix-expansions", "7"},
		{"search", "/opt/redisearch.so MAXSEARCHRESULTS -1", "search-max-search-results", "2147483648"},
		{"search", "/opt/redisearch.so MAXAGGREGATERESULTS 9999999999", "search-max-aggregate-results", "2147483648"},
		{"search", "/opt/redisearch.so NOGC NO_MEM_POOLS TIMEOUT 7", "search-timeout", "7"},
		{"search", "/opt/redisearch.so NOGC", "search-no-gc", "yes"},
		{"search", "search.so NOGC false PARTIAL_INDEXED_DOCS 1", "search-partial-indexed-docs", "yes"},
		{"search", "search.so MT_MODE MT_MODE_FULL ON_TIMEOUT RETURN-STRICT", "search-on-timeout", "return-strict"},
		{"search", "/opt/redisearch.so OSS_GLOBAL_PASSWORD timeout MINSTEMLEN 3", "search-min-stem-len", "3"},
		{"search", "/opt/redisearch.so --search-cursor-max-idle 4294967296", "search-cursor-max-idle", "4294967296"},
		{"search", "search.so --search-timeout 7 --loadmodule search.so TIMEOUT 8", "search-timeout", "7"},
		{"search", "search.so TIMEOUT 7 TIMEOUT 8", "search-timeout", "8"},
		{"json", "/opt/libjson.so max-document-size 99", "json.max-document-size", "99"},
		{"timeseries", "/opt/redistimeseries.so RETENTION_POLICY 20", "ts-retention-policy", "20"},
		{"timeseries", "/opt/redistimeseries.so CHUNK_TYPE uncompressed", "ts-encoding", "uncompressed"},
		{"bloom", "/opt/redisbloom.so ERROR_RATE 0.5", "bf-error-rate", "0.5"},
		{"bloom", "/opt/redisbloom.so CF_MAX_EXPANSIONS 9", "cf-max-expansions", "9"},
	} {
		t.Run(c.setting, func(t *testing.T) {
			testkit.NeedModule(t, c.folder)
			args := strings.Fields("--loadmodule " + c.line)
			store, err := config.Load(args, config.Options{Modules: builtin.ConfigModules()})
			testkit.NoError(t, err)
			id, _ := config.Lookup(c.setting)
			if got := store.Text(id); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

func TestValkeySearchArgumentsSetSettings(t *testing.T) {
	testkit.NeedModule(t, "search")
	const lines = "loadmodule /opt/libsearch.so --use-coordinator --default-timeout-ms 9\nsearch.reader-threads 8\n"
	o := config.Options{Stdin: strings.NewReader(lines), Modules: builtin.ConfigModules()}
	store, err := config.Load([]string{"-"}, o)
	testkit.NoError(t, err)
	got := fmt.Sprint(store.Get("search-timeout", "search.reader-threads", "search.use-coordinator"))
	if want := "[{search-timeout 9} {search.reader-threads 8} {search.use-coordinator yes}]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
