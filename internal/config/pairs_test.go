package config

import (
	"errors"
	"strings"
	"testing"
)

func TestPairsChangeOnlyWhatTheyName(t *testing.T) {
	s := New(Options{})
	for _, step := range []struct {
		id          ID
		value, want string
		who         Caller
	}{
		{DatabaseMaxMemory, "10 2mb 2 1mb", "2 1048576 10 2097152", Caller{}},
		{DatabaseMaxMemory, "3  3mb", "2 1048576 3 3145728 10 2097152", Caller{}},
		{DatabaseMaxMemory, "10 0", "2 1048576 3 3145728", Caller{}},
		{DatabaseMaxMemoryPolicy, "2 NoEviction 3 volatile-lru", "2 noeviction 3 volatile-lru", Caller{}},
		{DatabaseMaxMemoryPolicy, "2 default", "3 volatile-lru", Caller{}},
		{UserMaxClients, "shop 500 Shop 7", "Shop 7 shop 500", Caller{}},
		{UserMaxClients, "mail 1", "mail 1", Caller{Group: true}},
		{UserMaxClients, "", "", Caller{}},
	} {
		err := s.Set([]Pair{{step.id.Name(), step.value}}, step.who)
		if got := s.Text(step.id); err != nil || got != step.want {
			t.Errorf("%s %q gives %q and %v, want %q", step.id.Name(), step.value, got, err, step.want)
		}
	}
}

func TestPairsThatDoNotFitAreRefused(t *testing.T) {
	s := New(Options{})
	start := []Pair{
		{"maxmemory", "100mb"}, {"database-maxmemory", "1 60mb"}, {"database-maxmemory-policy", "1 allkeys-lru"},
	}
	if err := s.Set(start, Caller{}); err != nil {
		t.Fatal(err)
	}
	for pair, want := range map[Pair]string{
		{"database-maxmemory", "2 40mb"}:              "adds up to 100mb",
		{"maxmemory", "60mb"}:                         "maxmemory is 60mb",
		{"database-maxmemory", "200mb"}:               "pairs of a database and its value",
		{"database-maxmemory", "db1 2mb"}:             `"db1" is no valid database`,
		{"database-maxmemory", "2 5mb 16 2mb"}:        "the last one is 15",
		{"database-maxmemory", "1 200"}:               "at least 1mb",
		{"database-maxmemory", "1 0"}:                 "only with its own memory",
		{"database-maxmemory-policy", "2 allkeys"}:    "must be one of",
		{"database-maxmemory-policy", "2 noeviction"}: "only with its own memory",
		{"user-maxclients", "shop -1"}:                `user "shop": argument must be between`,
	} {
		_, previewErr := s.Preview([]Pair{pair}, Caller{})
		for _, err := range []error{previewErr, s.Set([]Pair{pair}, Caller{})} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%v gives %v, want %q", pair, err, want)
			}
		}
	}
	if got := s.Text(DatabaseMaxMemory); got != "1 62914560" {
		t.Errorf("refused changes have left %q", got)
	}
}

func TestPairsSurviveARewrite(t *testing.T) {
	fsys := tree(t, map[string]string{
		"/data/t.conf": always + "database-maxmemory 1 2mb\ndatabase-maxmemory 2 3mb 3 4mb\nuser-maxclients shop 5\n",
	})
	s := start(t, fsys)
	err := set(s, "database-maxmemory", "2 0 4 1500000", "database-maxmemory-policy", "4 allkeys-lfu",
		"user-maxclients", "shop 0", "user-max-bulk-len", `#sh"op 1kb`)
	if err := errors.Join(err, s.Rewrite()); err != nil {
		t.Fatal(err)
	}
	again := start(t, fsys)
	for id, want := range map[ID]string{
		DatabaseMaxMemory: "1 2097152 3 4194304 4 1500000", DatabaseMaxMemoryPolicy: "4 allkeys-lfu",
		UserMaxClients: "", UserMaxBulkLen: `#sh"op 1024`,
	} {
		if got := again.Text(id); got != want {
			t.Errorf("%s is %q, want %q, from\n%s", id.Name(), got, want, content(t, fsys))
		}
	}
}

func TestCheckFindsLimitsThatDoNotFit(t *testing.T) {
	report := check(t, map[string]string{"/data/t.conf": "database-maxmemory 1 20mb\nmaxmemory 10mb\n"}, "t.conf")
	if !strings.Contains(report, "adds up to 20mb") {
		t.Errorf("got %q, want the limits refused", report)
	}
}
