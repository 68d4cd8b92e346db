package script_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/testkit/scripttest"
)

// TestSnippets runs each line of testdata/snippets.lua on a real server and on ours:
// what they return, or how they fail, is the same byte for byte.
func TestSnippets(t *testing.T) {
	text, err := os.ReadFile("testdata/snippets.lua")
	testkit.NoError(t, err)
	args := []string{"--enable-debug-command", "yes"}
	peer, ours := testkit.StartPeer(t, args...).Dial(t), testkit.StartSigrun(t, args...).Dial(t)
	for _, proto := range []int{2, 3} {
		for _, c := range []*testkit.Client{peer, ours} {
			c.MustDo("FLUSHALL")
			c.MustDo("HELLO", strconv.Itoa(proto))
		}
		n := 0
		for line := range strings.Lines(string(text)) {
			n++
			line = strings.TrimSuffix(line, "\n")
			if strings.HasPrefix(line, "-- ") {
				continue
			}
			want, got := peer.Do("EVAL", line, "0"), ours.Do("EVAL", line, "0")
			if got.String() != want.String() {
				t.Errorf("RESP%d, line %d: %s\nvalkey: %.300s\nsigrun: %.300s", proto, n, line, want, got)
			}
		}
	}
}

// TestRandom checks that scripts and functions share one math.random sequence, which continues after a flush.
func TestRandom(t *testing.T) {
	const draw = "return math.random(1000000)"
	peer, ours := testkit.StartPeer(t).Dial(t), testkit.StartSigrun(t).Dial(t)
	for _, args := range [][]string{
		{"EVAL", draw, "0"},
		{"SCRIPT", "FLUSH"},
		{"EVAL", draw, "0"},
		{"FUNCTION", "LOAD", "#!lua name=x\nredis.register_function('f', function() " + draw + " end)"},
		{"FCALL", "f", "0"},
		{"FUNCTION", "FLUSH"},
		{"EVAL", draw, "0"},
		{"EVAL", "math.randomseed(7) " + draw, "0"},
	} {
		if want, got := peer.Do(args...).String(), ours.Do(args...).String(); got != want {
			t.Errorf("%s: valkey %s, sigrun %s", args, want, got)
		}
	}
}

// TestLogLevels checks that redis.log marks the lines of each level as the reference server does.
func TestLogLevels(t *testing.T) {
	args := []string{"--loglevel", "debug", "--logfile", "server.log"}
	ours, peer := testkit.StartSigrun(t, args...), testkit.StartPeer(t, args...)
	const want = ". <lua> level 0, - <lua> level 1, * <lua> level 2, # <lua> level 3"
	line := regexp.MustCompile(`(?m).{7} level \d$`)
	for _, s := range []*testkit.Server{ours, peer} {
		s.Dial(t).MustDo("EVAL", "for n = 0, 3 do server.log(n, 'level ' .. n) end", "0")
		log, err := os.ReadFile(filepath.Join(s.Dir, "server.log"))
		testkit.NoError(t, err)
		if got := strings.Join(line.FindAllString(string(log), -1), ", "); got != want {
			t.Errorf("%s logged %s; want %s", s.Dir, got, want)
		}
	}
}

// TestNamedArguments calls register_function with argument names in mixed case, and with numbers in place of strings.
func TestNamedArguments(t *testing.T) {
	peer, ours := testkit.StartPeer(t).Dial(t), testkit.StartSigrun(t).Dial(t)
	for _, fields := range []string{
		"function_name = 5, description = 6",
		"FUNCTION_NAME = 'f', Flags = {'allow-oom', 'NO-WRITES', 'allow-oom'}",
		"function_name = 'f', flags = {'allow-cross-slot-keys', 'no-cluster', 'allow-stale', 'allow-oom'}",
		"function_name = ''",
	} {
		code := "#!lua name=l\nredis.register_function{callback = function() end, " + fields + "}"
		for _, args := range [][]string{{"FUNCTION", "LOAD", "REPLACE", code}, {"FUNCTION", "LIST"}} {
			if want, got := peer.Do(args...).String(), ours.Do(args...).String(); got != want {
				t.Errorf("%s\nvalkey: %s\nsigrun: %s", fields, want, got)
			}
		}
	}
}

func TestRecordedScripts(t *testing.T) { scripttest.Run(t, "testdata/*.txt") }
