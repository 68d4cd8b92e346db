package models

import (
	"testing"

	"github.com/anishathalye/porcupine"
)

func TestKeyModelKnowsRightFromWrong(t *testing.T) {
	at := func(client int, sent, answered int64, in Call, out Reply) porcupine.Operation {
		in.Sent, in.Answered = sent, answered
		return porcupine.Operation{ClientId: client, Input: in, Output: out, Call: sent * 1000, Return: answered * 1000}
	}
	gone := Reply{Told: true, Exact: true}
	holds := func(v int64) Reply { return Reply{Told: true, There: true, Value: v, Exact: true} }
	lives := func(ttl int64) Reply { return Reply{Told: true, There: true, TTL: ttl} }
	lease := at(0, 0, 50, Call{Op: SetTTL, Value: 1, TTL: 1000}, Reply{})
	const late = 30 // milliseconds, like all times here
	for name, c := range map[string]struct {
		want    porcupine.CheckResult
		history []porcupine.Operation
	}{
		"stale read": {porcupine.Illegal, []porcupine.Operation{
			at(0, 0, 10, Call{Op: Set, Value: 1}, Reply{}), at(0, 20, 30, Call{Op: Set, Value: 2}, Reply{}),
			at(1, 40, 50, Call{Op: Get}, holds(1))}},
		"read beside the write": {porcupine.Ok, []porcupine.Operation{
			at(0, 0, 10, Call{Op: Set, Value: 1}, Reply{}), at(0, 20, 50, Call{Op: Set, Value: 2}, Reply{}),
			at(1, 30, 40, Call{Op: Get}, holds(1))}},
		"lost increment": {porcupine.Illegal, []porcupine.Operation{
			at(0, 0, 30, Call{Op: Incr, Value: 5}, gone), at(1, 0, 30, Call{Op: Incr, Value: 7}, gone)}},
		"expired": {porcupine.Ok, []porcupine.Operation{
			at(0, 0, 10, Call{Op: SetTTL, Value: 1, TTL: 5}, Reply{}), at(1, 20, late, Call{Op: Get}, gone)}},
		"never expires": {porcupine.Illegal, []porcupine.Operation{
			at(0, 0, 10, Call{Op: SetTTL, Value: 1, TTL: 5}, Reply{}), at(1, late, late+10, Call{Op: Get}, holds(1))}},
		"expired and back": {porcupine.Illegal, []porcupine.Operation{
			lease, at(1, 1010, 1020, Call{Op: Get}, gone), at(2, 1030, 1040, Call{Op: Get}, holds(1))}},
		"lease is granted twice": {porcupine.Illegal, []porcupine.Operation{
			lease, at(1, 990, 999, Call{Op: SetNX, Value: 2}, gone)}},
		"TTL runs down": {porcupine.Ok, []porcupine.Operation{
			lease, at(1, 10, 60, Call{Op: PTTL}, lives(1000)), at(1, 70, 80, Call{Op: PTTL}, lives(950))}},
		"more TTL than was set": {porcupine.Illegal, []porcupine.Operation{
			lease, at(1, 10, 60, Call{Op: PTTL}, lives(1031))}},
		"deadline moves": {porcupine.Illegal, []porcupine.Operation{
			lease, at(1, 60, 61, Call{Op: PTTL}, lives(950)), at(1, 80, 81, Call{Op: PTTL}, lives(950))}},
		"TTL is forgotten": {porcupine.Illegal, []porcupine.Operation{lease, at(1, 60, 61, Call{Op: PTTL}, lives(-1))}},
		"gone without a reason": {porcupine.Illegal, []porcupine.Operation{
			at(0, 0, 10, Call{Op: Set, Value: 1}, Reply{}), at(1, 20, late, Call{Op: Get}, gone)}},
		"write in spite of a change": {porcupine.Illegal, []porcupine.Operation{
			at(0, 0, 10, Call{Op: Set, Value: 1}, Reply{}), at(1, 20, 30, Call{Op: Set, Value: 2}, Reply{}),
			at(0, 40, 50, Call{Op: CAS, Value: 3}, holds(1))}},
	} {
		if got := porcupine.CheckOperationsTimeout(KeyModel, c.history, 0); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}
