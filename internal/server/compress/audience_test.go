package compress_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// A secret is noise that all values of its owner contain, so it is sure to get into their dictionary.
var secret, wrongGuess = testkit.Noise(1, 400), testkit.Noise(2, 400)

func wrap(noise string) string { return noise + strings.Repeat("-", 400) }

type tenants struct {
	*testkit.Client
	t *testing.T
}

func startTenants(t *testing.T, users ...string) tenants {
	s := tenants{start(t, "--value-compression", "yes", "--value-compression-idle-seconds", "0").Dial(t), t}
	s.addUsers(users...)
	return s
}

func (s tenants) addUsers(users ...string) {
	for _, rules := range users {
		s.MustDo(strings.Fields("ACL SETUSER " + rules)...)
	}
}

// fill writes n values with the secret under each prefix.
func (s tenants) fill(n int, prefixes ...string) {
	for from := 0; from < n; from += 100 {
		var sets [][]string
		for i := from; i < min(from+100, n); i++ {
			for _, prefix := range prefixes {
				sets = append(sets, []string{"SET", prefix + strconv.Itoa(i), wrap(secret) + testkit.Document(i)})
			}
		}
		s.Pipeline(sets...)
	}
}

func (s tenants) usage(key string) int64 { return s.MustDo("MEMORY", "USAGE", key).Int() }

// set stores a guess, and returns its size once it is compressed.
func (s tenants) set(key, guess string) int64 {
	s.MustDo("SET", key, wrap(guess))
	testkit.Eventually(s.t, "compression", func() bool { return s.usage(key) < int64(len(wrap(guess))) })
	return s.usage(key)
}

func (s tenants) awaitDictionaryFor(key string) {
	testkit.Eventually(s.t, "a dictionary for "+key, func() bool { return s.usage(key) < int64(len(secret)) })
}

func TestSizeDoesNotConfirmAGuess(t *testing.T) {
	for name, c := range map[string]struct{ before, after, db string }{
		"another pattern":  {before: "eve +@all ~eve:*"},
		"another database": {before: "eve +@all ~* db=1", db: "1"},
		"write only":       {before: "eve +@all %W~*"},
		"added later":      {after: "eve +@all ~eve:*"},
		"restricted later": {before: "eve +@all ~*", after: "eve resetkeys ~eve:*"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startTenants(t)
			if c.before != "" {
				s.addUsers(c.before)
			}
			s.fill(2000, "app:")
			if name == "write only" {
				testkit.Eventually(t, "compression", func() bool { return s.InfoInt("sigrun_compressions") >= 2000 })
			} else {
				s.awaitDictionaryFor("app:0")
			}
			if c.after != "" {
				s.addUsers(c.after)
			}
			if c.db != "" {
				s.MustDo("SELECT", c.db)
			}
			if right, wrong := s.set("eve:1", secret), s.set("eve:2", wrongGuess); right < wrong*3/4 {
				t.Errorf("the right guess takes %d bytes, and a wrong one %d", right, wrong)
			}
		})
	}
}

func TestMovedValueLeavesItsDictionary(t *testing.T) {
	s := startTenants(t, "eve +@all ~eve:* (+@all ~* db=1)")
	s.fill(2000, "app:")
	s.awaitDictionaryFor("app:0")
	for _, move := range []struct{ command, db, key string }{
		{"RENAME value eve:1", "0", "eve:1"},
		{"COPY value eve:2", "0", "eve:2"},
		{"MOVE value 1", "1", "value"},
		{"RENAME queue eve:3", "0", "eve:3"},
		{"SWAPDB 0 1", "1", "value"},
		{"ACL SETUSER eve ~value", "0", "value"},
	} {
		s.MustDo("SELECT", "0")
		s.set("value", secret)
		least := int64(len(secret))
		if strings.Contains(move.command, "queue") {
			for range 1000 {
				s.MustDo("RPUSH", "queue", wrap(secret))
			}
			testkit.Eventually(t, "the nodes", func() bool { return s.usage("queue") < 30_000 })
			least = 40_000 // each of about a hundred nodes needs the secret once
		}
		s.MustDo(strings.Fields(move.command)...)
		s.MustDo("SELECT", move.db)
		if size := s.usage(move.key); size < least {
			t.Errorf("%s: the value takes %d bytes, which needs the other users' dictionary", move.command, size)
		}
		testkit.Eventually(t, "the new frame", func() bool { return s.usage(move.key) < 2*least })
		if strings.HasPrefix(move.command, "SWAPDB") {
			s.MustDo("SWAPDB", "0", "1")
		}
	}
}

func TestEachTeamGetsADictionary(t *testing.T) {
	s := startTenants(t, "a +@all ~a:*", "b +@all ~b:*", "c +@all ~c:*")
	s.fill(2000, "a:", "b:", "c:")
	for _, key := range []string{"a:0", "b:0", "c:0"} {
		s.awaitDictionaryFor(key)
	}
	s.addUsers("unrelated +@all ~d:*")
	if size := s.set("a:new", secret); size > int64(len(secret)) || s.usage("a:0") > int64(len(secret)) {
		t.Errorf("a new value takes %d bytes, and an old one %d; both should have a dictionary", size, s.usage("a:0"))
	}
}

func TestManySmallTeamsGetNoDictionaryEach(t *testing.T) {
	const teams, values = 300, 20
	s := startTenants(t)
	var prefixes []string
	for i := range teams {
		s.addUsers(fmt.Sprintf("u%d +@all ~%[1]d:*", i))
		prefixes = append(prefixes, fmt.Sprint(i, ":"))
	}
	s.fill(values, prefixes...)
	testkit.Eventually(t, "compression", func() bool { return s.InfoInt("sigrun_compressions") >= teams*values })
	s.fill(8000, "large:")
	s.awaitDictionaryFor("large:0")
	if n := s.InfoInt("sigrun_compression_dictionaries"); n > 2 {
		t.Errorf("%d dictionaries, want them only for the large team", n)
	}
}
