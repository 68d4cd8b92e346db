package repl

import (
	"testing"
	"time"
)

// offerSnapshot reports whether the replica gives up oldKeys for the snapshot.
func (r *rig) offerSnapshot(id string, offset, oldKeys, newKeys int64) bool {
	return r.Replica.Discard(r.shakeHands("+FULLRESYNC "+id+" "+itoa(offset), "$10"), oldKeys, newKeys)
}

func TestGuardJudgesSnapshots(t *testing.T) {
	for _, c := range []struct {
		name                     string
		id                       string
		offset, oldKeys, newKeys int64
		accepted                 bool
	}{
		{"restarted empty", idB, 0, 100, 0, false},
		{"restarted, with a few new keys", idB, 500, 100, 49, false},
		{"restarted from an older file", idB, 500, 100, 50, true},
		{"flushed on purpose", idA, 5000, 100, 0, true},
		{"promoted, and has deleted keys since", idB, 5000, 100, 1, true},
		{"too large to count", idB, 0, 100, -1, true},
		{"nothing to lose", idB, 0, 0, 0, true},
	} {
		r := newReplica(t)
		equal(t, c.name, r.offerSnapshot(c.id, c.offset, c.oldKeys, c.newKeys), c.accepted)
		equal(t, c.name+": refusing", r.View().Link.Refusing, !c.accepted)
		equal(t, c.name+": keeps its history", r.View().History.ID == idA, !c.accepted)
	}
}

func TestRefusalLastsUntilOperatorActs(t *testing.T) {
	for name, confirm := range map[string]func(r *rig){
		"REPLICAOF":  func(r *rig) { _, _ = r.Follow(primaryAddr) },
		"CONFIG SET": func(r *rig) { r.core.settings.Replica.KeepData = false },
	} {
		r := newReplica(t)
		equal(t, "empty", r.offerSnapshot(idB, 0, 100, 0), false)
		equal(t, "filled with other keys", r.offerSnapshot(idB, 9000, 100, 200), false)
		confirm(r)
		r.tickAfter(time.Millisecond)
		equal(t, name, r.offerSnapshot(idB, 0, 100, 0), true)
	}
}

func TestGuardProtectsSnapshotBeforeStreamArrives(t *testing.T) {
	r := newRig(t, nil, nil)
	_, _ = r.Follow(primaryAddr)
	r.beginDualSync()
	r.Replica.Discard(2, 0, 100)
	r.Replica.Loaded(2, 0)
	r.Replica.Lost(1, "the primary has died")
	equal(t, "accepted", r.offerSnapshot(idA, 0, 100, 0), false)
}

func TestGuardKnowsItsPrimaryAfterDiverging(t *testing.T) {
	r := newReplica(t)
	r.shakeHands("+CONTINUE")
	r.Replica.Diverged("x", "a command failed")
	r.tickAfter(30 * time.Second)
	equal(t, "accepted", r.offerSnapshot(idA, 5000, 100, 0), true)
}

func TestGuardAsksForKeyCount(t *testing.T) {
	for position, want := range map[string]bool{idB + " 0": true, idB + " 5000": false, idA + " 0": false} {
		r := newReplica(t)
		r.shakeHands("+FULLRESYNC "+position, "$10")
		equal(t, position, r.Replica.NeedsKeyCount(), want)
	}
}

func TestGuardAcceptsWhatOriginExplains(t *testing.T) {
	for name, c := range map[string]struct {
		origin   Origin
		accepted bool
	}{
		"no answer":                   {Origin{}, false},
		"the middle of a chain":       {Origin{Replica: true}, true},
		"has emptied our history":     {Origin{PreviousID: idA, BranchedAt: 1000}, true},
		"loaded an old, empty file":   {Origin{PreviousID: idA, BranchedAt: 0}, false},
		"has emptied another history": {Origin{PreviousID: NoID, BranchedAt: 5000}, false},
	} {
		r := newReplica(t)
		link := r.shakeHands("+FULLRESYNC "+idB+" 0", "$10")
		equal(t, name+": asks", r.Replica.NeedsOrigin(), true)
		r.Replica.ReportOrigin(link, c.origin)
		equal(t, name+": counts", r.Replica.NeedsKeyCount(), !c.accepted)
		equal(t, name, r.Replica.Discard(link, 100, 0), c.accepted)
	}
}

func TestOriginCountsForOneAttempt(t *testing.T) {
	r := newReplica(t)
	link := r.shakeHands("+FULLRESYNC "+idB+" 0", "$10")
	r.Replica.ReportOrigin(link, Origin{Replica: true})
	r.Replica.Lost(link, "it restarts as an empty primary")
	next := r.shakeHands("+FULLRESYNC "+idB+" 0", "$10")
	r.Replica.ReportOrigin(link, Origin{Replica: true})
	equal(t, "accepted", r.Replica.Discard(next, 100, 0), false)
}

func TestRefusalEndsWhereItEndangersService(t *testing.T) {
	for name, c := range map[string]struct {
		needed bool
		nodeID string
		yields bool
	}{
		"nothing depends on the replica": {},
		"the primary needs it":           {needed: true, yields: true},
		"it is a node of a cluster":      {nodeID: idA, yields: true},
	} {
		r := newReplica(t)
		equal(t, name+": at first", r.offerSnapshot(idB, 0, 100, 0), false)
		r.Replica.SetNeeded(c.needed)

		r.tickAfter(refusalLimit - time.Second)
		equal(t, name+": before the limit", r.offerSnapshot(idB, 0, 100, 0), false)

		r.Replica.NodeID = c.nodeID
		r.tickAfter(time.Second)
		r.Replica.NodeID = "" // shakeHands does not know the handshake of a cluster
		link := r.shakeHands("+FULLRESYNC "+idB+" 0", "$10")
		equal(t, name+": saves", r.Replica.MustSaveData(), c.yields)
		equal(t, name+": at the limit", r.Replica.Discard(link, 100, 0), c.yields)
	}
}

func TestLastCopyIsSavedOnce(t *testing.T) {
	r := newReplica(t)
	r.Replica.SetNeeded(true)
	r.offerSnapshot(idB, 0, 100, 0)
	r.tickAfter(refusalLimit)
	link := r.shakeHands("+FULLRESYNC "+idB+" 0", "$10")
	equal(t, "saves", r.Replica.MustSaveData(), true)
	r.Replica.Lost(link, "the primary has lost patience")
	link = r.shakeHands("+FULLRESYNC "+idB+" 0", "$10")
	equal(t, "saves again", r.Replica.MustSaveData(), false)
	equal(t, "accepted", r.Replica.Discard(link, 100, 0), true)
}

// The driver has not saved the data for a snapshot that began before the limit.
func TestRefusalDoesNotEndDuringLoad(t *testing.T) {
	r := newReplica(t)
	r.Replica.SetNeeded(true)
	r.offerSnapshot(idB, 0, 100, 0)
	link := r.shakeHands("+FULLRESYNC "+NoID+" 0", "$10")
	r.tickAfter(refusalLimit)
	equal(t, "accepted", r.Replica.Discard(link, 100, 0), false)
	equal(t, "accepted next time", r.offerSnapshot(NoID, 0, 100, 0), true)
}
