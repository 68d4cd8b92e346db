package searchcmd

import (
	"cmp"
	"slices"

	"sigrun/internal/command/gather"
	"sigrun/internal/module/search"
	"sigrun/internal/net/client"
)

// GLIDE reads a profile as names with numbers, and refuses anything else. So Valkey's clients get only the times.

// timesOnly returns a list of pairs, of which the total comes first.
func timesOnly(p *search.Profiler, total float64) list {
	times := list{
		list{"Total profile time", total},
		list{"Parsing time", p.Parsing},
		list{"Pipeline creation time", p.Planning},
	}
	for _, s := range slices.Concat(p.Stages, p.Steps) {
		times = append(times, list{s.Name + " time", s.Millis})
	}
	return times
}

// slowest returns the profile, in the format of timesOnly, of the cluster shard that took longest.
func slowest(parts []client.Reply) client.Reply {
	total := func(part client.Reply) float64 { return gather.Float(part.At(1).At(0).At(1)) }
	return slices.MaxFunc(parts, func(a, b client.Reply) int { return cmp.Compare(total(a), total(b)) }).At(1)
}
