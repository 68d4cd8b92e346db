package shards

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"sigrun/internal/base/hashslot"
)

const megabyte = 1 << 20

// model is a cluster whose moves take no time. Like a real source, it cancels a move that does not fit.
type model struct {
	coordinator *Machine
	limits      []Limit // indexed by shard ID - 1
	sizes       [hashslot.Slots]int64
}

// newModel spreads the slots evenly over the first shards. The others are as if they had just been added.
func newModel(withSlots int, limits ...Limit) *model {
	first := &Map{Cluster: "cluster", Version: 1}
	for i := range limits {
		s := first.add(new(membershipOf(fmt.Sprint(i+1))), Active)
		if i < withSlots {
			s.Slots.AddRange(i*hashslot.Slots/withSlots, (i+1)*hashslot.Slots/withSlots-1)
		}
		s.Goal = s.Slots
	}
	return &model{coordinator: newMachine("1", &Record{Shard: Coordinator, Map: first, CoordinatorGroup: "1"}),
		limits: limits}
}

func (c *model) shard(id ID) *Shard { return c.coordinator.record.Map.Shard(id) }

func (c *model) bytes(slots *SlotSet) (sum int64) {
	for slot := range slots.All() {
		sum += c.sizes[slot]
	}
	return sum
}

// fill adds bytes to the slots of a shard, evenly.
func (c *model) fill(id ID, bytes int64) {
	count := int64(c.shard(id).Slots.Len())
	for slot := range c.shard(id).Slots.All() {
		c.sizes[slot] += bytes / count
	}
}

func (c *model) measured() *Machine {
	var all []*Status
	for _, s := range c.coordinator.record.Map.Shards {
		status := &Status{Progress: Progress{Cluster: "cluster", Shard: s.ID}, Sizes: new(Sizes)}
		status.Membership = membershipOf(s.Group)
		status.SetLimit(c.limits[s.ID-1])
		for slot := range s.Slots.All() {
			status.Sizes.Slots[slot] = c.sizes[slot]
		}
		c.coordinator.heard[s.ID] = status
		all = append(all, status)
	}
	c.coordinator.Measured(all)
	return c.coordinator
}

func (c *model) removeLast() error { return c.measured().Remove(fmt.Sprint(len(c.limits), ":6379")) }

// outcome is how the moves of a model end.
type outcome string

const (
	fitted  outcome = "all slots fit"
	evicted outcome = "a cache evicts"
	stuck   outcome = "the moves keep failing"
	refused outcome = "a refusal"
)

// run performs all planned moves. err is the result of the request that planned them.
func (c *model) run(err error) outcome {
	if err != nil {
		return refused
	}
	result := fitted
	for failures := 0; failures < 10; {
		move, ok := c.coordinator.nextMove()
		if !ok {
			return result
		}
		limit := c.limits[move.Target-1]
		switch {
		case limit.Takes(c.bytes(&c.shard(move.Target).Slots), c.bytes(&move.Slots)):
			c.coordinator.completeMove(&move)
		case limit.Evicts && !c.coordinator.record.Map.AvoidsEviction:
			c.coordinator.completeMove(&move)
			result = evicted
		default:
			failures++
			c.coordinator.abandonMove(&move, "no room")
			c.measured().Replan()
		}
	}
	return stuck
}

func (c *model) ranges() (count int) {
	for _, s := range c.coordinator.record.Map.Shards {
		for range s.Slots.Ranges() {
			count++
		}
	}
	return count
}

// drawModel returns shards of which none is above its limit, and the number of their large slots.
func drawModel(t *rapid.T, adds bool) (c *model, tags int) {
	limits, evicts := make([]Limit, rapid.IntRange(2, 6).Draw(t, "shards")), rapid.Bool().Draw(t, "evicts")
	for i := range limits {
		limits[i] = Limit{Capacity: rapid.Int64Range(10, 100).Draw(t, "capacity") * megabyte, Evicts: evicts}
	}
	withSlots := len(limits)
	if adds {
		withSlots--
	}
	c = newModel(withSlots, limits...)
	for i, limit := range limits[:withSlots] {
		left := limit.Capacity / 10 * rapid.Int64Range(0, 10).Draw(t, "tenths in use")
		first, _ := c.shard(ID(i + 1)).Slots.First()
		for _, tenths := range rapid.SliceOfN(rapid.Int64Range(1, 10), 0, 4).Draw(t, "tags") {
			bytes := left / 10 * tenths
			c.sizes[first+rapid.IntRange(0, 15).Draw(t, "place")*hashslot.Slots/withSlots/16] += bytes
			left -= bytes
			tags++
		}
		c.fill(ID(i+1), left)
	}
	return c, tags
}

func TestPlansPutSkewedDataWhereThereIsRoom(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		adds := rapid.Bool().Draw(t, "adds")
		c, tags := drawModel(t, adds)
		last := ID(len(c.limits))
		// Any greedy packing wastes less than the largest slot in each shard.
		var largest, usable, roomiest int64
		for slot := range c.shard(last).Slots.All() {
			largest = max(largest, c.sizes[slot])
		}
		for id := Coordinator; id < last; id++ {
			room := c.limits[id-1].Capacity - c.bytes(&c.shard(id).Slots)
			usable, roomiest = usable+max(room-largest, 0), max(roomiest, room)
		}
		mustFit := c.bytes(&c.shard(last).Slots) <= max(usable, roomiest)

		request := c.removeLast
		if adds {
			request = func() error { return c.measured().Add(nil) }
		}
		got := c.run(request())
		switch {
		case mustFit && got != fitted:
			t.Fatalf("got %q, want %q", got, fitted)
		case got == stuck, got == refused && c.limits[0].Evicts:
			t.Fatalf("got %q, want the moves to end", got)
		case !adds && got != refused && !c.shard(last).Slots.Empty():
			t.Fatalf("the drained shard has the slots %s, want none", c.shard(last).Slots.Text())
		}
		if most := 2*tags + 8*len(c.limits); c.ranges() > most {
			t.Fatalf("got %d ranges, want at most %d", c.ranges(), most)
		}
	})
}

func TestEvenDataGetEvenRanges(t *testing.T) {
	for _, limit := range []Limit{{}, {Capacity: 100 * megabyte}, {Capacity: 60 * megabyte, Evicts: true}} {
		for _, perSlot := range []int{0, 11000} {
			c := newModel(3, limit, limit, limit)
			for slot := range c.sizes {
				c.sizes[slot] = int64(perSlot * (slot % 3))
			}
			c.run(c.removeLast())
			if slots := &c.shard(Coordinator).Slots; slots.Len() != hashslot.Slots/2 || c.ranges() != 4 {
				t.Errorf("%+v, %d bytes per slot: the coordinator has %s, want half in 2 ranges",
					limit, perSlot, slots.Text())
			}
		}
	}
}

func TestNewShardGetsLargeSlotsFromAnyRange(t *testing.T) {
	for _, limit := range []Limit{{}, {Capacity: 900 * megabyte}} {
		c := newModel(1, limit, limit)
		copy(c.sizes[:], slices.Repeat([]int64{200 * megabyte}, 4))
		c.run(c.measured().Add(nil))
		if got := c.bytes(&c.shard(2).Slots) / megabyte; got != 400 {
			t.Errorf("%+v: the new shard has %d MB, want 400", limit, got)
		}
	}
}

func TestRequestsByRoom(t *testing.T) {
	const tag = 11000 // a slot of shard 3, which an even split gives to the coordinator
	assign := func(c *model) error {
		wanted := Assignment{To: Coordinator}
		wanted.Slots.Add(tag)
		return c.measured().Assign([]Assignment{wanted})
	}
	remove := (*model).removeLast
	for name, test := range map[string]struct {
		request      func(*model) error
		even, tags   []int64 // megabytes in each shard, and in the slots from tag on; each shard holds 100
		growth       int64   // growth of the slot tag after the request
		store, cache outcome
	}{
		"another shard has room":      {remove, []int64{60, 0}, []int64{60}, 0, fitted, fitted},
		"small slots make way":        {remove, []int64{50, 50}, []int64{80}, 0, fitted, fitted},
		"no shard has room":           {remove, []int64{80, 80}, []int64{60}, 0, refused, evicted},
		"a slot outgrows its goal":    {remove, []int64{10, 0}, []int64{1}, 94, fitted, fitted},
		"a slot outgrows all shards":  {remove, []int64{80, 80}, []int64{1}, 60, stuck, evicted},
		"by hand, with room":          {assign, []int64{90, 0}, []int64{5, 90}, 0, fitted, fitted},
		"by hand, without room":       {assign, []int64{60, 0}, []int64{60}, 0, refused, refused},
		"by hand, among full shards":  {assign, []int64{99, 99, 89}, []int64{10}, 0, refused, evicted},
		"by hand, and the slot grows": {assign, []int64{60, 0}, []int64{1}, 60, stuck, stuck},
	} {
		for evicts, want := range map[bool]outcome{false: test.store, true: test.cache} {
			c := newModel(3, slices.Repeat([]Limit{{Capacity: 100 * megabyte, Evicts: evicts}}, 3)...)
			for i, size := range test.even {
				c.fill(ID(i+1), size*megabyte)
			}
			for i, size := range test.tags {
				c.sizes[tag+i] += size * megabyte
			}
			err := test.request(c)
			c.sizes[tag] += test.growth * megabyte
			if got := c.run(err); got != want {
				t.Errorf("%s, evicts=%v: got %q (%v), want %q", name, evicts, got, err, want)
			}
		}
	}
}

func TestPlanFromAnIncompleteMeasurementAsksForAnother(t *testing.T) {
	for _, isCutShort := range []bool{false, true} {
		coordinator := newModel(2, Limit{}, Limit{}).measured()
		if isCutShort {
			coordinator.MeasureAgain()
		}
		if err := coordinator.Remove("2:6379"); err != nil {
			t.Fatal(err)
		}
		if got := coordinator.WantsSizes(); got != isCutShort {
			t.Errorf("WantsSizes = %t, want %t", got, isCutShort)
		}
	}
}
