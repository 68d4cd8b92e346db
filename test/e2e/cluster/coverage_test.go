package cluster

import "testing"

// outcome is what a command line of the cli has to print, and its exit status.
type outcome struct {
	line   string
	status int
	part   string
}

func TestToolsCoverAllSlotsOrSaySo(t *testing.T) {
	t.Parallel()
	k := withDatabases(sigrun).With("maxmemory-policy allkeys-lfu")
	c := create(t, 2, k, k)
	o := operate(t, c.Nodes...)
	expectAll := func(outcomes []outcome) {
		for _, want := range outcomes {
			t.Run(want.line, func(t *testing.T) {
				operate(t, c.Nodes...).expect("-u redis://@0 "+want.line, want.status, want.part)
			})
		}
	}

	o.tell("0 SET b v; 1 SET a v; 1 SELECT 1; 1 SET {a}other v")
	const oneShard = "Covered only @0, which has 8192 of 16384 slots (0-8191)."
	expectAll([]outcome{
		{"--scan", 0, "b\n\n<stderr>" + oneShard},
		{"--rdb dump.rdb", 0, oneShard},
		{"-c --scan -n 1", 0, "{a}other\n\n<stderr>Covered database 1 of all 16384 slots on 2 shards. Not included: 2"},
		{"-c --bigkeys", 0, "Sampled 2 keys"},
		{"-c --memkeys -3", 0, "Sampled 2 keys"},
		{"-c --hotkeys", 0, "Sampled 2 keys"},
		{"--all --export -", 0, "Not included: 1 key(s) in other databases"},
		{"--cluster backup @0 .", 0, "Covered all databases of all 16384 slots on 2 shards"},
		{"-e --cluster call @0 GET b", 1, "did not succeed on 1 node(s): @1"},
	})

	o.tell("0 ACL SETUSER default -memory; 1 CLUSTER DELSLOTS 16383")
	expectAll([]outcome{
		{"--memkeys", 1, "NOPERM"},
		{"--all --delete --yes", 1, "serves 1 of 16384 slots (16383)"},
	})

	c.Nodes[1].Kill()
	expectAll([]outcome{
		{"-c --scan", 1, "cannot reach the owner of"},
		{"--cluster backup @0 .", 1, "may lack keys"},
		{"--cluster info @0", 1, "The counts lack 8192 of 16384 slots"},
		{"--cluster call @0 PING", 1, "did not succeed on 1 node(s): @1"},
		{"--cluster set-timeout @0 600000", 1, "did not succeed on 1 node(s): @1"},
	})
}
