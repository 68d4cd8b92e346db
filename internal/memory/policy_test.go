package memory

import "testing"

func TestNext(t *testing.T) {
	// over returns a server that is that far above 160 MB. Its margin is 10 MB.
	over := func(excess int64) Usage {
		return Usage{Machine: 1024 * mb, MaxMemory: 160 * mb, Used: 160*mb + excess, Compressible: true}
	}
	with := func(u Usage, change func(*Usage)) Usage { change(&u); return u }
	cache := func(u *Usage) { u.Cache = true }
	searched := func(u *Usage) { u.Compressible = false }
	tiered := func(u *Usage) { u.Disk, u.DiskBatch = 50*mb, mb }
	lowered := func(u *Usage) { u.Lowest = u.Used }
	reserved := func(u *Usage) { u.Cache, u.Compressible, u.Reserved = true, false, 20*mb }
	type results = [Run]Result
	for _, c := range []struct {
		name    string
		usage   Usage
		attempt Attempt
		want    Step
	}{
		{"at the limit", over(0), Attempt{Caller: Writer}, Run},
		{"new pages", with(over(0), func(u *Usage) { u.Grown = true }), Attempt{Caller: Writer}, Defragment},
		{"a reader pays for no gaps", with(over(0), func(u *Usage) { u.Grown = true }), Attempt{}, Run},
		{"the disk comes first", with(over(1), tiered), Attempt{}, Offload},
		{"the disk falls behind", with(over(2*mb), tiered), Attempt{Results: results{Offload: Working}}, Wait},
		{"compression comes before eviction", with(over(1), cache), Attempt{}, Compress},
		{"compression keeps up", over(9 * mb), Attempt{Results: results{Compress: Working}}, Run},
		{"compression falls behind", over(11 * mb), Attempt{Results: results{Compress: Working}}, Wait},
		{"so in a cache", with(over(11*mb), cache), Attempt{Results: results{Compress: Working}}, Evict},
		{"a lowered limit", with(over(99*mb), lowered), Attempt{Results: results{Compress: Working}}, Run},
		{"a limit out of reach", with(over(2000*mb), cache), Attempt{}, Evict},
		{"before a search", over(1), Attempt{Results: results{Compress: Spent}}, Wait},
		{"after a search", with(over(1), searched), Attempt{Results: results{Compress: Spent}}, Refuse},
		{"a replay", with(over(1), searched), Attempt{Caller: Loader, Results: results{Compress: Spent}}, Run},
		{"a replay that can only compress its own values", with(over(20*mb), searched),
			Attempt{Caller: Loader, Results: results{Compress: Working}}, Run},
		{"a write within the margin", over(0), Attempt{Need: 10 * mb}, Run},
		{"a write beyond it", over(0), Attempt{Need: 11 * mb}, Compress},
		{"a write that can never fit", with(over(-150*mb), cache), Attempt{Need: 171 * mb}, Refuse},
		{"beside a reservation", with(over(0), reserved),
			Attempt{Results: results{Compress: Spent, Evict: Spent}}, Run},
		{"the reservation", with(over(0), reserved),
			Attempt{Caller: Reserver, Results: results{Compress: Spent, Evict: Spent}}, Refuse},
	} {
		if got, _ := c.usage.Next(&c.attempt); got != c.want {
			t.Errorf("%s: step %d, want %d", c.name, got, c.want)
		}
	}
}

func TestOnlyAnUncrowdedCacheEvictsForSteadyUse(t *testing.T) {
	for _, u := range []Usage{{}, {Cache: true}, {Cache: true, Crowded: true}} {
		u.Machine, u.MaxMemory, u.Used = 1024*mb, 160*mb, 160*mb
		if u.MayExpand(mb, false) || u.MayExpand(mb, true) != (u.Cache && !u.Crowded) || u.MayExpand(6*mb, true) {
			t.Errorf("a full server decides wrongly: %+v", u)
		}
	}
}
