package tscmd

import (
	"slices"

	"sigrun/internal/command"
)

// option is a keyword that a command knows.
type option struct {
	keyword string
	values  func(rest [][]byte) int // counts the option's arguments; nil if it has none
}

var (
	// seriesOptions lists the options of all commands that define a series. Clients build these commands from the same
	// parts, so each accepts the options of the others.
	seriesOptions = []option{
		{"labels", allValues}, {"retention", oneValue}, {"duplicate_policy", oneValue}, {"on_duplicate", oneValue},
		{"timestamp", oneValue}, {"chunk_size", oneValue}, {"encoding", oneValue}, {"ignore", twoValues},
		{"compressed", nil}, {"uncompressed", nil},
		{"", nil}, // some programs send this in place of the encoding
	}
	rangeOptions = []option{
		{"aggregation", aggregationValues}, {"count", oneValue}, {"latest", nil}, {"align", oneValue}, {"empty", nil},
		{"buckettimestamp", oneValue}, {"filter_by_value", twoValues}, {"filter_by_ts", timeValues},
	}
	labelOptions     = []option{{"filter", allValues}, {"withlabels", nil}, {"selected_labels", selectedValues}}
	newestOptions    = slices.Concat(labelOptions, []option{{"latest", nil}})
	selectionOptions = slices.Concat(labelOptions, rangeOptions, []option{{"excludeempty", nil}})
)

func oneValue([][]byte) int            { return 1 }
func twoValues([][]byte) int           { return 2 }
func allValues(rest [][]byte) int      { return len(rest) }
func selectedValues(rest [][]byte) int { return countUntil(rest, endsOfSelected...) }

// aggregationValues counts the aggregators and the duration.
func aggregationValues(rest [][]byte) int { return slices.IndexFunc(rest, isTime) + 1 }

func timeValues(rest [][]byte) (n int) {
	for n < len(rest) && isTime(rest[n]) {
		n++
	}
	return n
}

// findOption returns the index of a keyword, or -1.
func findOption(known []option, word []byte) int {
	return slices.IndexFunc(known, func(o option) bool { return command.Is(word, o.keyword) })
}

func unknownOption(word []byte) error {
	return command.Errorf("%sunknown option '%.64s'", tsErr, command.Text(word))
}

// checkOptions fails a unless c.Argv[first:] has only known options, and exactly one set of values for each.
//
// A replayed command always passes. Its server may have ignored such words, as RedisTimeSeries does.
func checkOptions(c *command.Ctx, a *command.Args, first int, known []option) {
	var seen uint64 // bit k is set once known[k] has occurred
	for i := first; i < len(c.Argv) && a.Err() == nil && !c.Replayed(); i++ {
		word := c.Argv[i]
		k := findOption(known, word)
		switch {
		case k < 0:
			a.Fail(unknownOption(word))
		case seen>>k&1 != 0:
			a.Failf("%soption '%s' is given twice", tsErr, word)
		case known[k].values != nil:
			seen |= 1 << k
			i += known[k].values(c.Argv[i+1:])
			if i >= len(c.Argv) {
				a.Failf("%soption '%s' lacks a value", tsErr, word)
			}
		}
	}
}
