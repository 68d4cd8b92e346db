package searchcmd

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/command/gather"
	"sigrun/internal/net/client"
)

// mergeInfo merges the replies to FT.INFO, which have the same shape on all cluster shards.
func mergeInfo(c *command.Ctx, parts []client.Reply) error {
	gather.Write(c.W, mergeInfoValues("", parts))
	return nil
}

// mergeInfoValues merges the values that the cluster shards give for a name.
func mergeInfoValues(name string, values []client.Reply) client.Reply {
	switch name {
	case "index_name", "index_options", "index_definition", "stopwords_list", "identifier", "attribute",
		"index_capacity", "mode", "punctuation", "stop_words", "with_offsets", "min_stem_size", "language",
		"recent_mutations_queue_delay":
		return values[0]
	case "attributes":
		return mergeAttributes(values)
	case "state":
		return firstOtherThan(stateReady, values)
	case backfillStatus:
		return firstOtherThan(backfillOK, values)
	case "last indexing error", "last indexing error key":
		return firstOtherThan(noError, values)
	}
	if merged := values[0]; merged.Elems == nil {
		digits := -1
		if strings.HasPrefix(name, "backfill_complete_percent") {
			digits = progressDigits
		}
		merged.Text = strconv.FormatFloat(mergeInfoNumbers(name, values), 'f', digits, 64)
		return merged
	}

	// Optional pairs come last, so the longest value has the names of all.
	merged := slices.MaxFunc(values, func(a, b client.Reply) int { return len(a.Elems) - len(b.Elems) })
	for i, element := range merged.Elems {
		if isName := i%2 == 0 && element.Elems == nil; isName {
			continue
		}
		merged.Elems[i] = mergeInfoValues(merged.At(i-1).Text, column(values, i))
	}
	return merged
}

// firstOtherThan returns the first value that has not the usual text, or else the first of all.
func firstOtherThan(usual string, values []client.Reply) client.Reply {
	i := slices.IndexFunc(values, func(v client.Reply) bool { return v.Text != usual })
	return values[max(i, 0)]
}

// column returns element i of those values that have one.
func column(values []client.Reply, i int) (elements []client.Reply) {
	for _, v := range values {
		if i < len(v.Elems) {
			elements = append(elements, v.Elems[i])
		}
	}
	return elements
}

// attributeCounts are the numbers by which the attributes in valkey-search's form differ between cluster shards.
var attributeCounts = []string{"user_indexed_memory", "size", "capacity"}

// mergeAttributes returns the first of the values, with the sums of their attributeCounts.
func mergeAttributes(values []client.Reply) client.Reply {
	merged := values[0]
	for i := range merged.Elems {
		name := merged.At(i - 1).Text
		isValue := i%2 == 1
		if isValue && slices.Contains(attributeCounts, name) {
			merged.Elems[i] = mergeInfoValues(name, column(values, i))
		} else {
			merged.Elems[i] = mergeAttributes(column(values, i))
		}
	}
	return merged
}

// mergeInfoNumbers adds numbers up, except for those whose sum would mean nothing. The mean of averages is not
// weighted.
func mergeInfoNumbers(name string, values []client.Reply) float64 {
	sum, lowest, highest := 0.0, math.Inf(1), 0.0
	for _, v := range values {
		sum += gather.Float(v)
		lowest = min(lowest, gather.Float(v))
		highest = max(highest, gather.Float(v))
	}
	switch {
	case name == "percent_indexed" || name == "backfill_complete_percent" || strings.HasSuffix(name, "_avg"):
		return sum / float64(len(values))
	case name == "backfill_complete_percent_min":
		return lowest
	case slices.Contains(highestCounts, name) || strings.HasPrefix(name, "dialect_"):
		return highest
	}
	return sum
}

// highestCounts lists the FT.INFO fields that are merged across cluster shards by taking the maximum.
var highestCounts = []string{
	"indexing", "number_of_uses", "max_doc_id", "backfill_in_progress", "backfill_complete_percent_max",
}
