package statscmd_test

import (
	"slices"
	"strings"
	"testing"

	"sigrun/test/harness"
)

func TestHistoryCountsEachCallOnce(t *testing.T) {
	t.Parallel()
	n := harness.Sigrun.Start(t, "io-threads 2", "io-threads-always-active yes")
	awaitCalls := func(calls, errors string) {
		n.Await(calls+" calls", func() bool {
			all := n.Run("HISTORY COMMANDS")
			i := slices.Index(column(all, "command"), "incr")
			return i >= 0 && text(all.Elems[i], "calls") == calls && text(all.Elems[i], "errors") == errors
		})
	}
	n.Run("SET word v")
	for range 4 {
		n.Dial().Pipeline(slices.Repeat([][]string{{"INCR", "n"}, {"INCR", "word"}}, 100)...)
	}
	awaitCalls("800", "400")
	n.Run("CONFIG RESETSTAT")
	n.Run("INCR n")
	awaitCalls("801", "400")
	n.Await("samples of the writes and the keys", func() bool {
		r := n.Run("HISTORY METRICS LAST 600 FIELDS writes keys")
		hasWrites := slices.ContainsFunc(part(r, "writes").Texts(), func(v string) bool { return v != "0" })
		return hasWrites && slices.Contains(part(r, "keys").Texts(), "2")
	})
	n.Expect("*0", "HISTORY", "COMMANDS", "UNTIL", "1000")
	for _, line := range []string{"METRICS FIELDS", "METRICS FIELDS keys keys", "EVENTS LAST 0", "COMMANDS x"} {
		n.Expect("-ERR", strings.Fields("HISTORY "+line)...)
	}
}

func TestHistoryEvents(t *testing.T) {
	t.Parallel()
	f := harness.StartFleet(t, harness.Sigrun, harness.Sigrun)
	n, replica := f.Primary, f.Replicas[0]
	n.Run("CONFIG SET primaryauth hunter2")
	n.Run("SET k v")
	n.Run("FLUSHDB")
	replica.AwaitReply("HISTORY EVENTS", "flushdb of 1 keys by the primary")
	replica.Run("REPLICAOF NO ONE")
	replica.AwaitReply("HISTORY EVENTS", "became a primary")
	replica.ReplicaOf(n.Port)
	replica.AwaitLink()
	n.AwaitReply("BGSAVE", "started")
	for _, detail := range []string{"primaryauth by default", "a snapshot began", replica.Addr + ": its data is from"} {
		n.AwaitReply("HISTORY EVENTS", detail)
	}
	if n.Shows("HISTORY EVENTS", "hunter2") {
		t.Error("the events have a secret")
	}
}

func TestHistoryGoesOnDuringAScript(t *testing.T) {
	t.Parallel()
	n := harness.Sigrun.Start(t, "busy-reply-threshold 1")
	n.Dial().Send("EVAL", "while true do end", "0")
	n.AwaitReply("GET k", "BUSY")
	samples := func() int { return len(part(n.Run("HISTORY METRICS LAST 600 FIELDS keys"), "time").Elems) }
	before := samples()
	n.Await("more samples", func() bool { return samples() >= before+2 })
	n.Run("SCRIPT KILL")
}
