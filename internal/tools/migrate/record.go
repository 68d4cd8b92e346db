package migrate

import (
	"cmp"
	"fmt"
	"slices"

	"sigrun/internal/tools/shared/dataset"
)

// A run leaves a record when it begins to copy, and completes it at the cutover. After a move by SCAN or of some keys,
// nothing on the servers shows which side has the newer data.
const recordKind = "move"

// record is the content of such a state file.
type record struct {
	From, To party
	Keys     dataset.Selection
	TookOver bool
	file     stateFile
}

// party is a side in a record.
type party struct{ Addr, Identity string }

// party describes the side. A service without an identity is known only by its address.
func (s *side) party() party { return party{s.Addr, cmp.Or(s.primaries[0].info.Identity(), s.Addr)} }

// connects reports whether the record is of a move between two sides. One of them may have restarted since.
func (r record) connects(from, to party) bool {
	isFrom, isTo := r.From.Identity == from.Identity, r.To.Identity == to.Identity
	return isFrom && (isTo || r.To.Addr == to.Addr) || isTo && r.From.Addr == from.Addr
}

// records returns those of the moves from one side to the other.
func (j *job) records(from, to *side) (found []record) {
	found = []record{j.olderRecord(from, to)}
	for _, file := range j.stateFiles(recordKind) {
		r := record{file: file}
		file.read(&r)
		found = append(found, r)
	}
	return slices.DeleteFunc(found, func(r record) bool { return !r.connects(from.party(), to.party()) })
}

// olderRecord reads the file in which earlier releases noted a cutover. It has only the two run IDs, and connects no
// sides if there is none.
func (j *job) olderRecord(from, to *side) record {
	file := j.stateFile("cut-over", min(from.Addr, to.Addr)+" "+max(from.Addr, to.Addr))
	var ids struct{ From, To string }
	file.read(&ids)
	return record{From: party{from.Addr, ids.From}, To: party{to.Addr, ids.To}, TookOver: true, file: file}
}

// lastMove returns the record of an earlier run with the same keys, or else the zero value.
func (j *job) lastMove() record {
	for _, r := range j.records(j.source, j.target) {
		if r.Keys.Equal(j.options.Selection) {
			return r
		}
	}
	return record{}
}

// hasMoved reports whether an earlier move meets a condition, and may have had some of the keys that this one replaces.
func (j *job) hasMoved(condition func(record) bool) bool {
	keys := j.options.Selection
	return slices.ContainsFunc(j.records(j.source, j.target), func(r record) bool {
		return condition(r) && !(keys.OneDB && r.Keys.OneDB && keys.TargetDB != r.Keys.TargetDB)
	})
}

// record notes how far the run has come, in place of the moves of the same keys. A cutover also ends those back.
func (j *job) record() {
	now := record{From: j.source.party(), To: j.target.party(), Keys: j.options.Selection, TookOver: j.tookOver}
	forget := func(records []record, keys dataset.Selection) {
		for _, r := range records {
			if keys.IsAll() || r.Keys.Equal(keys) {
				r.file.remove()
			}
		}
	}
	forget(j.records(j.source, j.target), now.Keys)
	if j.tookOver {
		forget(j.records(j.target, j.source), now.Keys.Reversed())
	}
	j.stateFile(recordKind, fmt.Sprint(now.From, now.To, now.Keys.SourceDB, now.Keys)).write(now)
}
