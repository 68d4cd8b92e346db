// Package admission decides whether a command may run now. Each reason to refuse
// or delay a command is an admission check. Clients can see which check wins,
// so the order is Valkey's, and it is one list: see Step.
//
// To add a check, give it a Step and a row in the table below, and write its
// function in checks.go. It runs only while its row's trigger is on. A check that
// belongs to a service, such as replication, has no function in its row. The
// service installs one with Services.Set for as long as the check applies.
//
// A check costs nothing while its trigger is off.
package admission

import (
	"sigrun/internal/command"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
)

// Step identifies an admission check. Checks run in ascending order of Step.
type Step uint8

// The checks, in the order in which a command meets them. Authentication and the
// errors of the command line itself come before all of them.
const (
	Stopping    Step = iota // the server is shutting down
	Group                   // service: this quorum group member is not the leader
	Protected               // enable-debug-command, enable-module-command
	ReplayOnly              // the command is meant for replicas
	NoMulti                 // the command is not allowed in MULTI
	Permission              // ACL rules
	Cluster                 // service: this node does not serve the keys
	Redirect                // service: a replica sends the client to its primary
	Memory                  // maxmemory
	Disk                    // a write to disk failed
	MinReplicas             // service: min-replicas-to-write
	ReadOnly                // service: replica-read-only
	Subscribed              // a RESP2 subscriber may run only a few commands
	Stale                   // service: replica-serve-stale-data
	Loading                 // the data set is being loaded
	Busy                    // a script is slow
	Exclusive               // a slow command has all partitions
	Monitor                 // a monitor may not use keys
	ReplicaLink             // a replica may only acknowledge
	Debugging               // another client steps through a script on the real data
	Pause                   // CLIENT PAUSE, or replication holds writes
	Output                  // memory is short, and the client has unsent replies
	steps
)

// writesHeld are the conditions under which writes wait although no client has asked for it.
const writesHeld = state.WritesHeld | state.Throttled | state.Congested

// row says when a check runs.
type row struct {
	when      trigger
	check     func(c *Checker, r *Request) error // nil if a service installs the check
	afterWait bool                               // AdmitAfterWait repeats the check
	inScript  bool                               // the check also applies to commands called by scripts
}

var rows = [steps]row{
	Stopping:    {when: trigger{server: state.Stopping}, check: checkStopping, afterWait: true},
	Group:       {afterWait: true},
	Protected:   {when: trigger{command: command.Protected}, check: checkProtected, inScript: true},
	ReplayOnly:  {when: trigger{command: command.ReplayOnly}, check: checkReplayOnly, inScript: true},
	NoMulti:     {when: trigger{session: session.InMulti}, check: checkNoMulti},
	Permission:  {when: trigger{session: session.Restricted}, check: checkPermission, afterWait: true, inScript: true},
	Cluster:     {afterWait: true, inScript: true},
	Redirect:    {afterWait: true},
	Memory:      {when: trigger{server: state.MemoryLimit}, check: checkMemory},
	Disk:        {when: trigger{server: state.DiskError}, check: checkDisk, inScript: true},
	MinReplicas: {afterWait: true, inScript: true},
	ReadOnly:    {afterWait: true, inScript: true},
	Subscribed:  {when: trigger{session: session.Subscribed}, check: checkSubscribed},
	Stale:       {afterWait: true, inScript: true},
	Loading:     {when: trigger{server: state.Loading | state.FirstLoad}, check: checkLoading, afterWait: true},
	Busy:        {when: trigger{server: state.Busy}, check: checkBusy, afterWait: true},
	Exclusive:   {when: trigger{server: state.Exclusive}, check: checkExclusive},
	Monitor:     {when: trigger{session: session.Monitoring}, check: checkMonitor},
	ReplicaLink: {when: trigger{session: session.Replica}, check: checkReplicaLink},
	Debugging:   {when: trigger{server: state.Debugging}, check: checkDebugging, afterWait: true},
	Pause:       {when: trigger{server: state.Paused | writesHeld}, check: checkPause, afterWait: true},
	Output:      {when: trigger{server: state.MemoryShort}, check: checkOutput},
}

// trigger is a set of conditions. A check runs if one of its conditions holds.
type trigger struct {
	server   state.Bits
	session  session.Flags
	command  command.Flag
	services uint32 // bit i: a service has installed a check at Step i
}

// anyTrigger is the union of the triggers of all checks.
var anyTrigger = func() (all trigger) {
	for _, r := range rows {
		all.server |= r.when.server
		all.session |= r.when.session
		all.command |= r.when.command
	}
	return all
}()

// fires reports whether the check at step has to run under the conditions t.
func (t trigger) fires(step Step) bool {
	when := &rows[step].when
	return t.server&when.server != 0 || t.session&when.session != 0 || t.command&when.command != 0 ||
		t.services&(1<<step) != 0
}
