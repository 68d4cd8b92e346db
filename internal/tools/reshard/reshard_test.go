package reshard

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
)

// These tests cover what a round decides from the map. Those with servers are in test/e2e/quorum.

// newRun returns a run for the groups of a command line.
func newRun(t *testing.T, job Job, words string) *run {
	t.Helper()
	var err error
	job.Groups, err = ParseGroups(strings.Fields(words))
	testkit.NoError(t, err)
	return &run{Job: job}
}

// clusterOf returns a map with a shard for each state. Shard 1 has the members a1:1 and b1:1, and so on.
func clusterOf(states ...string) *client.ShardList {
	list := &client.ShardList{Cluster: "name", ThisShard: client.CoordinatorShard}
	for i, state := range states {
		id := i + 1
		shard := client.Shard{ID: int64(id), State: state}
		shard.Members = []string{fmt.Sprintf("a%d:1", id), fmt.Sprintf("b%d:1", id)}
		if state != "draining" {
			shard.Goal = 1
		}
		list.Shards = append(list.Shards, shard)
	}
	return list
}

func describe(d difference) string {
	var changes []string
	for _, group := range d.missing {
		changes = append(changes, "add "+group[0].Client())
	}
	for _, shard := range d.surplus {
		changes = append(changes, fmt.Sprint("remove ", shard.ID))
	}
	return strings.Join(changes, ", ")
}

func TestCompare(t *testing.T) {
	list := clusterOf("active", "draining", "active", "down")
	for _, c := range []struct {
		job          Job
		groups, want string
	}{
		{Job{}, "a1:1 a2:1 b3:1 a4:1,b4:1", "add a2:1"},
		{Job{}, "a1:1 a3:1", "remove 2, remove 4"},
		{Job{}, "a1:1 a2:1 a4:1", "add a2:1, remove 3"},
		{Job{AddOnly: true}, "a1:1 a2:1 a4:1", "add a2:1"},
		{Job{RemoveOnly: true}, "a1:1 a2:1 a4:1", "remove 3"},
	} {
		d, err := newRun(t, c.job, c.groups).compare(t.Context(), list)
		testkit.NoError(t, err)
		if got := describe(d); got != c.want {
			t.Errorf("%s with %+v: got %q, want %q", c.groups, c.job, got, c.want)
		}
	}
}

func TestMembersOfOneGroupNeedAComma(t *testing.T) {
	r := newRun(t, Job{}, "a1:1 a2:1 b2:1")
	_, err := r.compare(t.Context(), clusterOf("active", "active"))
	if !errors.Is(err, errWrongList) || !r.isFinal(err) {
		t.Errorf("got %v, want errWrongList as a final error", err)
	}
}

// A run takes back a shard that was draining when it began, but not one that somebody removes meanwhile.
func TestLaterRemovalEndsARun(t *testing.T) {
	r := newRun(t, Job{AddOnly: true}, "a1:1 a2:1")
	for round, c := range []struct {
		state string
		want  error
	}{{"draining", nil}, {"active", nil}, {"draining", errSuperseded}} {
		d, err := r.compare(t.Context(), clusterOf("active", c.state))
		testkit.NoError(t, err)
		if err := r.checkSuperseded(d); !errors.Is(err, c.want) {
			t.Errorf("round %d: got %v, want %v", round, err, c.want)
		}
	}
}

func TestBadGroups(t *testing.T) {
	for words, want := range map[string]string{
		"a:1,b:1 b:1":         "listed twice",
		"redis://:secret@a:1": "not a URL",
	} {
		_, err := ParseGroups(strings.Fields(words))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %v, want %q and no password", words, err, want)
		}
	}
}
