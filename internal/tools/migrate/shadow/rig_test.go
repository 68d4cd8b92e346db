package shadow

import (
	"context"
	"strings"
	"testing"
	"time"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/net/resp"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/remote"
	"sigrun/test/harness"
)

const waitLimit = time.Minute

// startOld starts a Valkey, or a Sigrun in its place.
func startOld(t *testing.T, settings ...string) *harness.Node {
	return harness.Valkey.OrSigrun().With("repl-diskless-sync-delay 0").Start(t, settings...)
}

func startReplica(t *testing.T, primary *harness.Node) *harness.Node {
	replica := harness.Sigrun.Start(t, "replica-read-only no")
	replica.ReplicaOf(primary.Port)
	replica.AwaitLink()
	return replica
}

// whole returns a side with one server, which may be "" if nothing is to be sent there.
func whole(addr string) []*deployment.Primary {
	if addr == "" {
		return []*deployment.Primary{{Slots: hashslot.All()}}
	}
	d, err := deployment.Find(context.Background(), deployment.Seed{Addr: addr, Timeout: waitLimit})
	if err != nil {
		panic(err)
	}
	return d.Primaries
}

func between(old, new *harness.Node) Options {
	return Options{Old: whole(old.Addr), New: whole(new.Addr), Duration: waitLimit}
}

// send runs commands, one on each line, on a new connection. They may fail.
func send(t *testing.T, server *harness.Node, lines string) {
	t.Helper()
	c := server.Dial()
	defer c.Close()
	for line := range strings.Lines(strings.TrimSpace(lines)) {
		args, err := testkit.SplitArgs(strings.TrimSpace(line))
		testkit.NoError(t, err)
		c.Do(args...)
	}
}

// runWith calls traffic once the monitors run. The run ends with the last of the reads that it is to repeat.
func runWith(t *testing.T, o Options, reads int64, traffic func()) *Report {
	t.Helper()
	o.MaxReads = reads
	o.Progress = func(Progress) {
		traffic()
		traffic = func() {}
	}
	report, err := Run(t.Context(), o)
	testkit.NoError(t, err)
	t.Log(report)
	return report
}

// expect compares the outcomes of some commands, in the form of outcomes.
func expect(t *testing.T, r *Report, want map[string]string) {
	t.Helper()
	for name, wanted := range want {
		if got := outcomes(r.Commands[name]); got != wanted {
			t.Errorf("%s: %q, want %q", name, got, wanted)
		}
	}
}

// outcomes lists the kinds of outcome that a command has had, and the reasons for not comparing it.
func outcomes(c *Command) string {
	if c == nil {
		return ""
	}
	var words []string
	for i, n := range []int64{c.Equal, c.Different, c.Accepted, c.Refused} {
		if n > 0 {
			words = append(words, []string{"equal", "different", "accepted", "refused"}[i])
		}
	}
	for reason := range c.Reasons {
		words = append(words, reason)
	}
	return strings.Join(words, ", ")
}

func expectText(t *testing.T, r *Report, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(r.String(), part) {
			t.Errorf("the report lacks %q", part)
		}
	}
}

func parse(line string) remote.Call {
	argv, _ := resp.AppendWords(nil, []byte(line))
	return remote.Call{Argv: argv}
}
