package session_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"sigrun/internal/command"
	"sigrun/internal/exec/exectest"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/waits"
	"sigrun/internal/notify/pubsub"
	"sigrun/internal/sys/bigbuf"
)

func TestRegistryListsOpenSessions(t *testing.T) {
	r := exectest.New(t)
	removed, closing, moved := r.Connect(), r.Connect(), r.Connect()
	r.Sessions.Remove(removed)
	r.Sessions.Move(moved, 1)
	closing.Quit()
	var ids []uint64
	r.Sessions.Each(func(s *session.Session) { ids = append(ids, s.ID) })
	exectest.Equal(t, "listed", fmt.Sprint(ids), fmt.Sprint([]uint64{moved.ID}))
}

func TestWaitingSessionSurvivesAMove(t *testing.T) {
	r := exectest.New(t)
	s := r.Connect()
	s.Input.Parsed = 30
	s.Rewind(10)
	wait := &command.Wait{Reason: command.ForPause, Until: r.State.Next().Change}
	r.Sessions.Waits.Begin(&waits.Request{Wait: wait, Client: s}, nil, r.Tx.Now(), r.State.Next().Busy)
	s.Rewind(20)
	exectest.Equal(t, "parsed input", s.Input.Parsed, 10)
	r.Sessions.Move(s, 1)
	exectest.Equal(t, "held", s.Is(session.Held) && s.Conn.Paused(), true)
	r.State.Changed()
	r.NextTick(0)[0].(waits.Wakeup).Deliver(nil, 7)
	exectest.Equal(t, "held after the wake-up", s.Is(session.Held) || s.Conn.Paused(), false)
	exectest.Equal(t, "last activity", s.Active, 7)
}

func TestNewPasswordAppliesFromLogOut(t *testing.T) {
	r := exectest.New(t)
	s := r.Connect()
	r.User("default", ">secret")
	exectest.Equal(t, "logged in before", s.LoggedIn(), true)
	s.LogOut()
	exectest.Equal(t, "logged in after", s.LoggedIn(), false)
	exectest.Equal(t, "input limit", s.InputLimit(), 1<<20)
}

func TestQueueOwnsItsArguments(t *testing.T) {
	r := exectest.New(t)
	for _, size := range []int{1, bigbuf.Min} {
		var q session.Queue
		spec, argv := r.Parse("set k " + strings.Repeat("v", size))
		q.Add(r.Tx.Keyspace().Space(), spec, argv)
		clear(argv[2])
		exectest.Equal(t, "intact bytes", bytes.Count(q.Commands[0].Argv[2], []byte("v")), size)
		q.Abort()
	}
}

func TestKillFreesMemoryAndSubscriptionsAtOnce(t *testing.T) {
	r := exectest.New(t)
	s := r.Connect()
	s.Subscribe(pubsub.Channel, []byte("c"))
	s.Measure()
	exectest.Equal(t, "memory counts", r.Sessions.Host.Clients.Load() > 0, true)
	s.Kill(nil)
	s.Measure()
	exectest.Equal(t, "memory of all clients", r.Sessions.Host.Clients.Load(), 0)
	exectest.Equal(t, "channels", r.Sessions.Hub.Topics(pubsub.Channel), 0)
}

func TestDescription(t *testing.T) {
	r := exectest.New(t)
	s := r.Connect()
	s.Name, s.DB = "ada", 1
	s.Set(session.NoEvict|session.InMulti, true)
	r.NextTick(3 * time.Second)
	exectest.Contains(t, "CLIENT LIST", string(session.View{Now: r.Tx.Now()}.AppendInfo(nil, s)),
		" name=ada age=3 idle=3 flags=xe capa= db=1 ")
	exectest.Contains(t, "the log", session.View{Now: r.Tx.Now()}.ForLog(s), " name=*redacted* ")
}

func TestOnlyTheStartOfALibrarysNameIsSearched(t *testing.T) {
	var l session.Library
	l.SetName(strings.Repeat("x", 1<<20) + "valkey")
	if l.Recognized != "" {
		t.Error("SetName recognized a library 1 MB into the name, want only the start searched")
	}
}
