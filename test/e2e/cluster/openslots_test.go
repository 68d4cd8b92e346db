package cluster

import (
	"fmt"
	"strings"
	"testing"

	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func openSlot(source, target *harness.Node, slot int) {
	target.Run("CLUSTER SETSLOT %d IMPORTING %s", slot, source.ID)
	source.Run("CLUSTER SETSLOT %d MIGRATING %s", slot, target.ID)
}

func TestClusterScanCoversBothSidesOfAnOpenSlot(t *testing.T) {
	t.Parallel()
	const keysInSlot = 100
	c := create(t, 2, sigrun, sigrun)
	source, target := c.Nodes[0], c.Nodes[1]
	for i := range keysInSlot {
		source.Run("SET {b}%d v", i)
	}
	source.Run("SET c in-a-later-slot")
	openSlot(source, target, 3300)
	follow := func(line string) testkit.Reply {
		reply := source.Ask(line)
		if !reply.IsError() {
			return reply
		}
		if strings.HasPrefix(reply.Text, "ASK ") {
			target.Run("ASKING")
		}
		return target.Run("%s", line)
	}

	moved := 0
	for options, want := range map[string]int{"": keysInSlot + 1, "SLOT 3300": keysInSlot, "MATCH {b}*": keysInSlot} {
		seen := map[string]bool{}
		for cursor, more := "0", true; more; more = cursor != "0" {
			source.Run("MIGRATE %s {b}%d 0 60000", target.HostPort(), moved)
			moved++
			reply := follow("CLUSTERSCAN " + cursor + " COUNT 1 " + options)
			cursor = reply.Elems[0].Text
			for _, key := range reply.Elems[1].Texts() {
				seen[key] = true
			}
		}
		if len(seen) != want {
			t.Errorf("%q finds %d keys, want %d", options, len(seen), want)
		}
	}
}

func TestEachImportChangesTheEpoch(t *testing.T) {
	harness.NotInSample(t)
	t.Parallel()
	c := create(t, 2, sigrun, sigrun)
	source, target := c.Nodes[0], c.Nodes[1]
	epoch := func() string { return client.ParseInfo(target.Run("CLUSTER INFO").Text)["cluster_my_epoch"] }
	for slot := range 6 {
		before := epoch()
		if slot < 3 {
			openSlot(source, target, slot)
			target.Run("CLUSTER SETSLOT %d NODE %s", slot, target.ID)
			source.Run("CLUSTER SETSLOT %d NODE %s", slot, target.ID)
		} else {
			source.Run("CLUSTER MIGRATESLOTS SLOTSRANGE %d %[1]d NODE %s", slot, target.ID)
			source.AwaitReply("CLUSTER NODES", fmt.Sprintf(" connected 0-%d ", slot))
		}
		if after := epoch(); after == before {
			t.Errorf("the epoch is still %s after the import of slot %d, want another", after, slot)
		}
	}
}
