package statscmd_test

import (
	"slices"
	"strings"
	"testing"

	"sigrun/test/harness"
)

func TestTraceFilters(t *testing.T) {
	n := harness.Sigrun.Start(t, "io-threads 2", "io-threads-always-active yes")
	n.Run("ACL SETUSER app on >hunter2 ~* +@all")
	app := n.Dial()
	app.MustDo("HELLO", "2", "AUTH", "app", "hunter2", "SETNAME", "web")
	for filter, want := range map[string]string{
		"KEY b":                   "MSET a 1 b 22 =5, GET b transaction=8, strlen b script=4",
		"COMMAND GE? USER app":    "GET a transaction=7, GET b transaction=8",
		"CLIENT w* COUNT 2":       "AUTH (redacted) (redacted) =5, MSET a 1 b 22 =5",
		"CLIENT 127.* USER def*":  "PING =7",
		"SLOWER 2000000000":       "",
		"COMMAND config* USER *p": "",
	} {
		id := n.Run("TRACE START DURATION 600 %s", filter).Text
		for _, line := range []string{
			"AUTH app hunter2", "MSET a 1 b 22", "MULTI", "GET a", "GET b", "EXEC", "EVAL redis.call('strlen','b') 0",
			"CONFIG GET port",
		} {
			app.MustDo(strings.Fields(line)...)
		}
		n.Run("PING")
		n.Run("TRACE STOP %s", id)
		n.Run("MGET b")
		if !app.Do("TRACE", "READ", id).IsError() {
			t.Error("another user has read the trace")
		}
		var got []string
		for _, e := range part(n.Run("TRACE READ %s", id), "commands").Elems {
			line := strings.Join(part(e, "command").Texts(), " ")
			got = append(got, line+" "+text(e, "within")+"="+text(e, "reply-bytes"))
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("%s gives %q, want %s", filter, got, want)
		}
	}
}

func TestTraceIsBounded(t *testing.T) {
	t.Parallel()
	n := harness.Sigrun.Start(t)
	for _, options := range []string{"", "SAMPLE 10", "", ""} {
		n.Run("TRACE START DURATION 600 %s", options)
	}
	n.Expect("-TRYAGAIN", "TRACE", "START")
	n.Client().Pipeline(slices.Repeat([][]string{{"ECHO", strings.Repeat("x", 500)}}, 3000)...)
	all := n.Run("TRACE READ 1")
	kept := part(all, "commands").Elems
	if len(kept) != 1000 || text(all, "dropped") != "2000" || len(part(kept[0], "command").Elems[1].Text) > 200 {
		t.Errorf("kept %d and dropped %s, want 1000 (truncated) and 2000", len(kept), text(all, "dropped"))
	}
	if sampled := len(part(n.Run("TRACE READ 2"), "commands").Elems); sampled < 150 || sampled > 450 { // nine sigma
		t.Errorf("sampled %d of 3000 commands, want 150 to 450", sampled)
	}
	n.Run("PING")
	n.AwaitReply("TRACE READ 1", "PING")

	n.Run("TRACE STOP 1")
	id := n.Run("TRACE START DURATION 1").Text
	n.Await("the end of the trace", func() bool { return text(n.Run("TRACE READ %s", id), "running") == "0" })
}

func TestTraceMatchesOnlyTheBeginningOfAHugeName(t *testing.T) {
	n := harness.Sigrun.Start(t)
	for pattern, want := range map[string]int{"a*": 1, "*z": 0} {
		id := n.Run("TRACE START DURATION 600 KEY %s", pattern).Text
		n.Do("GET", strings.Repeat("a", 100_000)+"z")
		if got := len(part(n.Run("TRACE READ %s", id), "commands").Elems); got != want {
			t.Errorf("%s matches %d commands, want %d", pattern, got, want)
		}
	}
}
