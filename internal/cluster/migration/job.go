// Package migration is Valkey's atomic slot migration, both roles, as a pure state machine.
// Events go in through the methods of [Machine], and [Action]s come out. A [Stepper] performs them
// on a [Host], and also keeps track of the keys in lost slots.
//
// Valkey 9.0 introduced the protocol, and its behaviour is the source of this package. The target
// copies the slots much as a replica would: a snapshot, and then the stream of later writes. When it
// has nearly caught up, the source pauses their writers and hands the slots over in one step.
//
// The source connects to the target as a client. All messages are CLUSTER SYNCSLOTS commands:
//
//	source                                        target
//	ESTABLISH ...                          ---->  hides the slots, replies +OK
//	ACK, the keys, SNAPSHOT-EOF            ---->  waits for its replicas
//	the writes since the snapshot          <----  REQUEST-PAUSE
//	holds writes back, PAUSED              ---->  waits for them again, and reserves an epoch
//	                                       <----  REQUEST-FAILOVER
//	FAILOVER-GRANTED                       ---->  claims the slots on the cluster bus
//	sees the claim, redirects the writers
//
// Until the claim, no client has seen the target's copy, so either side may give up. The
// target's replicas learn of the job by ESTABLISH and FINISH in their stream. From the grant on,
// package cluster decides which side may take writes (transfers.go there).
//
// Invariants, which [Machine.Verify] asserts:
//
//  1. A job passes its states in order, and never leaves a final one.
//  2. The source grants slots only while they take no writes. The target claims only granted slots.
//  3. Only a primary runs jobs. No two of them have the same slot, and their source owns all of these.
package migration

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"sigrun/internal/base/hashslot"
)

// NameLength is the length of a job's name, and of a node's ID.
const NameLength = 40

// State is how far a job has come, as CLUSTER GETSLOTMIGRATIONS shows it.
type State string

// The states of an export, in order. FailoverGranted is a state of imports too.
const (
	Connecting        State = "connecting"
	Authenticating    State = "reading-auth-response"
	Establishing      State = "reading-establish-response"
	WaitingToSnapshot State = "waiting-to-snapshot"
	Snapshotting      State = "snapshotting"
	Replicating       State = "replicating"
	WaitingToPause    State = "waiting-to-pause"
	FailoverPaused    State = "failover-paused"
	FailoverGranted   State = "failover-granted"
)

// The states of an import.
const (
	WaitingForAck     State = "waiting-for-ack"
	ReceivingSnapshot State = "receiving-snapshot"
	WaitingForPaused  State = "waiting-for-paused"
	FailoverRequested State = "failover-requested"
	CleaningUp        State = "cleaning-up"          // the import failed, and its keys are being deleted
	OnPrimary         State = "occurring-on-primary" // known only from the replication stream or a file
)

// The final states.
const (
	Success   State = "success"
	Cancelled State = "cancelled"
	Failed    State = "failed"
)

// Ranges are disjoint ranges of slots, in the order in which they were given.
type Ranges []hashslot.SlotRange

// Set returns the slots.
func (rs Ranges) Set() *hashslot.SlotSet {
	var set hashslot.SlotSet
	for _, r := range rs {
		set.AddRange(r.First, r.Last)
	}
	return &set
}

// String returns text like "0-5 9-9".
func (rs Ranges) String() string {
	words := make([]string, len(rs))
	for i, r := range rs {
		words[i] = fmt.Sprintf("%d-%d", r.First, r.Last)
	}
	return strings.Join(words, " ")
}

// Job is one side of one migration. Only the Machine changes it.
type Job struct {
	Name           string
	Export         bool
	Source, Target string // node IDs; empty if the job belongs to this node's primary
	Ranges         Ranges
	Slots          *hashslot.SlotSet
	State          State
	Message        string // why the job failed
	Backlog        int64  // bytes of writes that an export has yet to send

	// Times on the clock of Conditions.Now.
	Created, Updated, Acked time.Duration

	link          Link          // nil unless a Stepper runs the job
	heardAt       time.Duration // when data last came from the other side
	ackSentAt     time.Duration
	deadline      time.Duration // when the current state times out; 0 for never
	lowestBacklog int64         // Backlog when it last shrank by an eighth, in state WaitingToPause
}

// Link returns the connection of j, or nil if it has none.
func (j *Job) Link() Link { return j.link }

// Deadline returns when the present state of j times out, on the clock of Conditions.Now. It is 0 without a limit.
func (j *Job) Deadline() time.Duration { return j.deadline }

// Finished reports whether j is in a final state.
func (j *Job) Finished() bool { return j.State == Success || j.State == Cancelled || j.State == Failed }

// Running reports whether this node still tries to complete j.
func (j *Job) Running() bool { return !j.Finished() && j.State != CleaningUp && j.State != OnPrimary }

// String describes j for the log.
func (j *Job) String() string {
	operation, role, other := "import", "source", j.Source
	if j.Export {
		operation, role, other = "export", "target", j.Target
	}
	if other == "" {
		other = "unknown"
	}
	return fmt.Sprintf("{name: %s, operation: %s, %s_node_id: %s, slots: %s}", j.Name, operation, role, other, j.Ranges)
}

// The messages that follow ESTABLISH. Each is a word after CLUSTER SYNCSLOTS.
const (
	msgAck = "ACK"
	// MsgSnapshotEOF ends the keys of the snapshot.
	MsgSnapshotEOF     = "SNAPSHOT-EOF"
	msgRequestPause    = "REQUEST-PAUSE"
	msgPaused          = "PAUSED"
	msgRequestFailover = "REQUEST-FAILOVER"
	msgFailoverGranted = "FAILOVER-GRANTED"
)

// IsMessage reports whether word, in upper case, is for the connection of a migration only.
func IsMessage(word string) bool {
	switch word {
	case msgAck, MsgSnapshotEOF, msgRequestPause, msgPaused, msgRequestFailover, msgFailoverGranted:
		return true
	}
	return false
}

// message returns a command of the protocol.
func message(words ...string) []string { return append([]string{"CLUSTER", "SYNCSLOTS"}, words...) }

// Establish returns the command that announces j.
func (j *Job) Establish() []string {
	words := message("ESTABLISH")
	if j.Source != "" {
		words = append(words, "SOURCE", j.Source)
	}
	words = append(words, "NAME", j.Name, "SLOTSRANGE")
	for _, r := range j.Ranges {
		words = append(words, strconv.Itoa(r.First), strconv.Itoa(r.Last))
	}
	return words
}
