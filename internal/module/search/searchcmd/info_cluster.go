package searchcmd

import (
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
	case "index_name", "index_options", "index_definition", "attributes", "stopwords_list",
		"identifier", "attribute", "index_capacity":
		return values[0]
	case backfillStatus: // only the cluster shards whose backfills have halted give one
		return values[0]
	case "last indexing error", "last indexing error key":
		i := slices.IndexFunc(values, func(v client.Reply) bool { return v.Text != noError })
		return values[max(i, 0)]
	}
	if merged := values[0]; merged.Elems == nil {
		merged.Text = strconv.FormatFloat(mergeInfoNumbers(name, values), 'f', -1, 64)
		return merged
	}

	// Optional pairs come last, so the longest value has the names of all.
	merged := slices.MaxFunc(values, func(a, b client.Reply) int { return len(a.Elems) - len(b.Elems) })
	for i, element := range merged.Elems {
		if isName := i%2 == 0 && element.Elems == nil; isName {
			continue
		}
		var column []client.Reply
		for _, v := range values {
			if i < len(v.Elems) {
				column = append(column, v.Elems[i])
			}
		}
		merged.Elems[i] = mergeInfoValues(merged.At(i-1).Text, column)
	}
	return merged
}

// mergeInfoNumbers adds numbers up, except for those whose sum would mean nothing. The mean of averages is not
// weighted.
func mergeInfoNumbers(name string, values []client.Reply) float64 {
	var sum, highest float64
	for _, v := range values {
		sum += gather.Float(v)
		highest = max(highest, gather.Float(v))
	}
	switch {
	case name == "percent_indexed" || strings.HasSuffix(name, "_avg"):
		return sum / float64(len(values))
	case name == "indexing" || name == "number_of_uses" || name == "max_doc_id" || strings.HasPrefix(name, "dialect_"):
		return highest
	}
	return sum
}
