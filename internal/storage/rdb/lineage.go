package rdb

import (
	"slices"
	"strconv"
	"strings"
)

// AuxLineage is the AUX record of Header.Lineage. Only Sigrun knows it.
const AuxLineage = "sigrun-lineage"

// maxRuns is how many runs a lineage remembers.
const maxRuns = 32

// Lineage names the runs of servers that have changed a file's data, the oldest first, each with the number of its
// changes: "9f3a61c2:1500 5d41402a:7". It shows whether one snapshot descends from another. Replication IDs cannot,
// because a server keeps those only while it has replicas.
type Lineage string

// With returns the lineage after a further run. A run without changes leaves no trace.
func (l Lineage) With(run string, changes int64) Lineage {
	runs := strings.Fields(string(l))
	if changes > 0 {
		runs = append(runs, run+":"+strconv.FormatInt(changes, 10))
	}
	return Lineage(strings.Join(runs[max(len(runs)-maxRuns, 0):], " "))
}

// Includes reports whether l has all changes of an earlier lineage. isKnown is false if they have no run in common.
func (l Lineage) Includes(earlier Lineage) (includes, isKnown bool) {
	ours := map[string]int64{}
	for entry := range strings.FieldsSeq(string(l)) {
		run, changes := parseRun(entry)
		ours[run] = changes
	}
	theirs := strings.Fields(string(earlier))
	for i, entry := range slices.Backward(theirs) {
		run, changes := parseRun(entry)
		if have, isShared := ours[run]; isShared {
			return i == len(theirs)-1 && have >= changes, true
		}
	}
	return false, false
}

func parseRun(entry string) (run string, changes int64) {
	run, number, _ := strings.Cut(entry, ":")
	changes, _ = strconv.ParseInt(number, 10, 64) // 0 for a malformed one
	return run, changes
}
