package migrate

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/definitions"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/verify"
)

// A whole source can move into one database of a target that other applications use. The source is then treated as in
// any other move: it is fenced and drained. The target is treated as in a move of some keys, which changes nothing
// there but those keys and their search indexes. So the rules for the source ask takesWholeSource, and those for the
// target ask Selection.IsAll.

// takesWholeSource reports whether no application stays on the source.
func (j *job) takesWholeSource() bool { return j.options.Selection.IsAll() || j.options.WholeSource }

// usedDatabases returns the sorted numbers of the databases that have keys, as of the side's last find or recheck.
func (s *side) usedDatabases() []int {
	used := map[int]int64{}
	for _, p := range s.found.Primaries {
		maps.Copy(used, p.Info.Databases())
	}
	return slices.Sorted(maps.Keys(used))
}

// chooseDatabase selects the database that a whole source uses.
func (j *job) chooseDatabase(context.Context) error {
	if used := j.source.usedDatabases(); j.options.WholeSource && len(used) > 0 {
		j.options.Selection.SourceDB = used[0]
	}
	return nil
}

// indexMove returns where the search indexes of a whole source go, or nil unless it moves into one database.
func (j *job) indexMove() *definitions.Move {
	if !j.options.WholeSource {
		return nil
	}
	return &definitions.Move{From: j.options.Selection.SourceDB, To: j.options.Selection.TargetDB}
}

// The names of gaps.
const (
	otherDatabasesGap = "other-databases"
	targetWritersGap  = "target-writers"
)

// findOtherDatabases adds a gap if a whole source has keys that do not move. Merging them could overwrite keys of the
// same name.
func (j *job) findOtherDatabases(gaps verify.Gaps) {
	if !j.options.WholeSource || j.source.found == nil {
		return
	}
	keys := j.options.Selection
	if others := slices.DeleteFunc(j.source.usedDatabases(), keys.HasDB); len(others) > 0 {
		gaps[otherDatabasesGap] = fmt.Sprintf("The source also has keys in the databases %v, and only its database %d "+
			"goes into database %d. Take one at a time, by adding its number to the source's URL.",
			others, keys.SourceDB, keys.TargetDB)
	}
}

// findTargetWriters adds a gap if an application uses the database that a whole source moves into. Having no keys does
// not show that it is free: a queue is empty most of the time.
func (j *job) findTargetWriters(ctx context.Context, gaps verify.Gaps) error {
	if !j.options.WholeSource {
		return nil
	}
	var writers []string
	db := j.options.Selection.TargetDB
	for _, p := range j.target.primaries {
		clients, err := p.Clients(ctx)
		if err != nil && !remote.Refused(err) {
			return err
		}
		for _, fields := range clients {
			if isWriter(fields) && fields.Int("db") == int64(db) {
				writers = appendOnce(writers, describeClient(fields)+" cmd="+fields["cmd"])
			}
		}
	}
	if len(writers) > 0 {
		gaps[targetWritersGap] = fmt.Sprintf("Clients write to database %d of the target: %s. Choose a free database, "+
			"and keep applications off it until the cutover.", db, listSome(writers))
	}
	return nil
}

// wipes counts the commands with which a client of one database has emptied or replaced another.
func wipes(info client.Info) int64 {
	calls := remote.Calls(info)
	return calls["flushall"] + calls["swapdb"]
}

// undoesMove reports whether the run takes the keys of an earlier cutover back to where they came from.
func (j *job) undoesMove() bool {
	return slices.ContainsFunc(j.records(j.target, j.source), func(r record) bool {
		return r.TookOver && r.Keys.Equal(j.options.Selection.Reversed())
	})
}

// howToSelect returns a space and a sentence if the keys are now in a database of another number, or "".
func (j *job) howToSelect() string {
	keys := j.options.Selection
	if keys.SourceDB == keys.TargetDB {
		return ""
	}
	return fmt.Sprintf(" They must SELECT %d there, as most clients do if their URL ends with /%[1]d.", keys.TargetDB)
}
