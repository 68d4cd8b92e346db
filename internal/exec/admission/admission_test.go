package admission_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"sigrun/internal/acl"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec/admission"
	"sigrun/internal/exec/exectest"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/net/netio"
	"sigrun/internal/testkit"
)

// rig is a Checker, and stands in for its worker.
type rig struct {
	*exectest.Rig
	Admission admission.Checker
	services  admission.Services
	makeRoom  func() (bool, *command.Wait)
}

func newRig(t *testing.T) *rig {
	r := &rig{Rig: exectest.New(t)}
	r.Admission = admission.NewChecker(r, &r.Ctx, &r.services, r.State, r.Config)
	r.OnTicks(func(*netio.Loop) { r.Admission.BeginTurn(r.Clock.Mono(), r.State.Next()) }, func() {})
	return r
}

func (r *rig) MakeRoom(*admission.Request) (bool, *command.Wait) { return r.makeRoom() }
func (r *rig) TierFails() bool                                   { return false }
func (r *rig) Strained() bool                                    { return false }
func (r *rig) NoRoom() bool                                      { return false }
func (r *rig) DiskError() error                                  { return command.ReplyError("MISCONF") }
func (r *rig) ScriptAccess(*command.Spec, [][]byte) command.Flag { return 0 }

func (r *rig) Authorize(q *admission.Request, db int, _ acl.Context) (acl.Denial, bool) {
	denial := r.Sessions.Users.Check(q.Session.User(), &acl.Request{Spec: q.Spec, Argv: q.Argv, DB: db})
	return denial, denial.Reason == acl.Granted
}

func admit(r *rig, s *session.Session, line string) error {
	spec, argv := r.Parse(line)
	return r.Admission.Admit(s, spec, argv, nil)
}

func refuse(text string) admission.Check {
	return func(*admission.Request) error { return command.ReplyError(text) }
}

// TestOrder gives one command every reason to be refused, and takes them away one by one.
func TestOrder(t *testing.T) {
	r := newRig(t)
	s := r.Connect()
	spec, argv := r.Parse("set k v")
	spec.Flags |= command.Protected | command.ReplayOnly | command.NoMulti
	s.LogIn(r.User("nobody", "on"))
	r.makeRoom = func() (bool, *command.Wait) { return false, nil }
	r.State.SetBusy("BUSY")
	r.State.Pause(exectest.Start+1, false)
	server := func(b state.Bits) func() {
		r.State.Set(b, true)
		return func() { r.State.Set(b, false) }
	}
	client := func(f session.Flags) func() {
		s.Set(f, true)
		return func() { s.Set(f, false) }
	}
	service := func(step admission.Step, text string) func() {
		r.services.Set(step, refuse(text))
		return func() { r.services.Set(step, nil) }
	}
	reasons := []struct {
		refusal string
		remove  func()
	}{
		{"wait: Pause", server(state.Stopping)},
		{"CLUSTERDOWN", service(admission.Group, "CLUSTERDOWN")},
		{"enable-debug-command", func() { r.Set(config.EnableDebugCommand, "local") }},
		{"only from a primary", func() { spec.Flags &^= command.ReplayOnly }},
		{"inside a transaction", client(session.InMulti)},
		{"NOPERM", client(session.Restricted)},
		{"MOVED", service(admission.Cluster, "MOVED")},
		{"REDIRECT", service(admission.Redirect, "REDIRECT")},
		{"OOM", server(state.MemoryLimit)},
		{"MISCONF", server(state.DiskError)},
		{"NOREPLICAS", service(admission.MinReplicas, "NOREPLICAS")},
		{"READONLY", service(admission.ReadOnly, "READONLY")},
		{"only (P|S)SUBSCRIBE", client(session.Subscribed)},
		{"MASTERDOWN", service(admission.Stale, "MASTERDOWN")},
		{"LOADING", server(state.Loading)},
		{"BUSY", server(state.Busy)},
		{"wait: SlowCommand", server(state.Exclusive)},
		{"can't interact", client(session.Monitoring)},
		{"can't interact", client(session.Replica)},
		{"wait: Pause", server(state.Debugging)},
		{"wait: Pause", server(state.Paused)},
	}
	exectest.Equal(t, "number of checks", len(reasons), int(admission.Pause)+1)
	for i, reason := range reasons {
		step := admission.Step(i)
		// Busy and Exclusive disable the Memory check, so set them only for later steps.
		r.State.Set(state.Busy, step > admission.Memory && step <= admission.Busy)
		r.State.Set(state.Exclusive, step > admission.Memory && step <= admission.Exclusive)
		exectest.Contains(t, fmt.Sprint("step ", i), r.Admission.Admit(s, spec, argv, nil), reason.refusal)
		reason.remove()
	}
	exectest.Equal(t, "without a reason", r.Admission.Admit(s, spec, argv, nil), nil)
}

func TestStrangersLearnNothing(t *testing.T) {
	r := newRig(t)
	r.User("default", ">secret")
	s := r.Connect()
	exectest.Contains(t, "unknown command", r.Admission.Admit(s, nil, nil, errors.New("unknown")), "NOAUTH")
	exectest.Contains(t, "GET", admit(r, s, "get k"), "NOAUTH")
	exectest.Equal(t, "AUTH", admit(r, s, "auth secret"), nil)
}

func TestServiceCheckCostsNothingWhenOff(t *testing.T) {
	r := newRig(t)
	s := r.Connect()
	spec, argv := r.Parse("get k")
	calls := 0
	once := func() { testkit.NoError(t, r.Admission.Admit(s, spec, argv, nil)) }
	r.services.Set(admission.Stale, func(*admission.Request) error { calls++; return nil })
	once()
	exectest.Equal(t, "calls while on", calls, 1)
	testkit.Allocs(t, 0, once)
	r.services.Set(admission.Stale, nil)
	calls = 0
	testkit.Allocs(t, 0, once)
	exectest.Equal(t, "calls while off", calls, 0)
	exectest.Equal(t, "steps to walk", len(admission.StepsFor(&r.Admission, s, spec)), 0)
}

func TestCheckInstalledDuringEvictionApplies(t *testing.T) {
	r := newRig(t)
	s := r.Connect()
	r.State.Set(state.MemoryLimit, true)
	r.makeRoom = func() (bool, *command.Wait) {
		r.services.Set(admission.ReadOnly, refuse("READONLY"))
		return true, nil
	}
	exectest.Contains(t, "SET", admit(r, s, "set k v"), "READONLY")
}

func TestConsecutiveReadsCheckMemoryOnce(t *testing.T) {
	r := newRig(t)
	s := r.Connect()
	r.State.Set(state.MemoryLimit, true)
	checks := 0
	r.makeRoom = func() (bool, *command.Wait) {
		checks++
		return true, nil
	}
	checksOfThree := func(line string) int {
		checks = 0
		for range 3 {
			exectest.Equal(t, line, admit(r, s, line), nil)
		}
		return checks
	}
	exectest.Equal(t, "reads", checksOfThree("get k"), 1)
	exectest.Equal(t, "writes", checksOfThree("set k v"), 3)
	exectest.Equal(t, "reads after a write", checksOfThree("get k"), 1)
	r.Admission.BeginTick()
	exectest.Equal(t, "reads of the next tick", checksOfThree("get k"), 1)
}

func TestPlainWritesCheckMemoryOnceWhileTheyHaveRoom(t *testing.T) {
	r := newRig(t)
	s := r.Connect()
	r.State.Set(state.MemoryLimit, true)
	share, checks := r.Tx.Keyspace().Rest, 0
	r.makeRoom = func() (bool, *command.Wait) {
		checks++
		r.Tx.Usage.NoteRoom(share, share.Used(), 1000)
		return true, nil
	}
	checksOf := func(lines ...string) int {
		checks = 0
		for _, line := range lines {
			exectest.Equal(t, line, admit(r, s, line), nil)
		}
		return checks
	}
	exectest.Equal(t, "plain commands", checksOf("set k v", "get k", "lpush l v"), 1)
	exectest.Equal(t, "a large value", checksOf("set k "+strings.Repeat("v", 100_000)), 1)
	exectest.Equal(t, "a change of the limit", checksOf("config set maxmemory 1", "set k v", "set k v"), 2)
	exectest.Equal(t, "another database", checksOf("copy k c db 1"), 1)
	checksOf("set k v")
	r.Tx.Usage.NoteRoom(share, share.Used()-1000, 1000)
	exectest.Equal(t, "writes after growth", checksOf("set k v", "set k v"), 1)
	r.Admission.BeginTick()
	exectest.Equal(t, "writes of the next tick", checksOf("set k v", "set k v"), 1)
}

func TestAfterWaitEvictsNothing(t *testing.T) {
	r := newRig(t)
	s := r.Connect()
	spec, argv := r.Parse("flushall")
	r.makeRoom = func() (bool, *command.Wait) {
		t.Error("MakeRoom was called with all partitions locked")
		return true, nil
	}
	r.State.Set(state.MemoryLimit|state.WritesHeld, true)
	exectest.Contains(t, "a client", r.Admission.AdmitAfterWait(s, spec, argv), "wait: Pause")
	exectest.Equal(t, "a replay", r.Admission.AdmitAfterWait(r.Sessions.NewInternal(), spec, argv), nil)
}

func TestPauseOfWritesLooksIntoTransactions(t *testing.T) {
	r := newRig(t)
	s := r.Connect()
	r.State.Pause(exectest.Start+1000, false)
	s.Multi.Queue = new(session.Queue)
	execWith := func(line string) error {
		spec, argv := r.Parse(line)
		s.Multi.Queue.Add(nil, spec, argv)
		return admit(r, s, "exec")
	}
	exectest.Equal(t, "a read", execWith("get k"), nil)
	exectest.Contains(t, "a write", execWith("set k v"), "wait: Pause")
	r.NextTick(time.Second)
	exectest.Equal(t, "when the time is up", admit(r, s, "exec"), nil)
}

func TestPauseOfWritesKeepsOnlyWritesWaiting(t *testing.T) {
	r := newRig(t)
	s := r.Connect()
	r.State.Pause(exectest.Start+1000, false)
	r.NextTick(0)
	write := command.WaitOf(admit(r, s, "set k v"))
	r.State.Stop()
	r.NextTick(0)
	read := command.WaitOf(admit(r, s, "get k"))
	r.State.Resume()
	exectest.Equal(t, "the read is woken", read.Until.Fired(), true)
	exectest.Equal(t, "the write is woken during the pause", write.Until.Fired(), false)
	r.State.EndPause()
	exectest.Equal(t, "the write is woken after it", write.Until.Fired(), true)
}

// A paused request ends with its connection. But a healthy group lags now and then, and Valkey would run the write.
func TestWriteOutlastsItsConnectionWhileAGroupLags(t *testing.T) {
	r := newRig(t)
	r.State.Set(state.Throttled, true)
	wait := command.WaitOf(admit(r, r.Connect(), "set k v"))
	exectest.Equal(t, "the write is parked", wait != nil && wait.Reason.Parked, true)
}
