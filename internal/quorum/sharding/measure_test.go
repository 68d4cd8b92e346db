package sharding_test

import (
	"context"
	"strconv"
	"testing"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/exec/exectest"
	"sigrun/internal/storage/value"
	"sigrun/internal/testkit"
)

func TestMeasureVisitsEachKeyOfItsSlotsOnce(t *testing.T) {
	g := startGroup(t)
	g.SizeOf = func(value.Object) int { return 1 }
	g.fill("few unwanted")
	many := []string{"MSET"}
	for i := range 1000 { // too many keys to measure without unlocking the partition
		many = append(many, "{many}"+strconv.Itoa(i), "1")
	}
	g.client.MustDo(many...)
	g.client.MustDo("SELECT", "1")
	g.client.MustDo(many...)

	ctx, cancel := context.WithCancel(t.Context())
	sizes, err := g.Measure(ctx, slotsOf("few many none"))
	testkit.NoError(t, err)
	for key, want := range map[string]int64{"few": 1, "many": 2000, "none": 0, "unwanted": 0} {
		exectest.Equal(t, "the size of the slot of "+key, sizes.Slots[hashslot.Slot([]byte(key))], want)
	}
	cancel()
	_, err = g.Measure(ctx, slotsOf("many"))
	exectest.Equal(t, "the error after cancelling", err, context.Canceled)
}
