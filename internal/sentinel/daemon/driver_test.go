package daemon

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/repl/wire"
	"sigrun/internal/sentinel"
	"sigrun/internal/sentinel/conf"
	"sigrun/internal/sentinel/notifier"
	"sigrun/internal/sys/logs"
)

// test/sim/sentinel runs the Driver through failovers. These tests cover what its fleets lack: names, scripts and the
// end of a Sentinel.

// fakeSystem keeps every request until the test answers it.
type fakeSystem struct {
	now     time.Duration
	timer   func() // the pending timer's callback, or nil
	lookups []func(ip string)
	saves   []func(error)
	dials   []sentinel.Dial
	scripts []string
	limits  notifier.Limits
}

type deadLink struct{}

func (deadLink) Send([]string) {}
func (deadLink) Close()        {}

func (s *fakeSystem) Now() sentinel.Moment { return sentinel.Moment{Now: s.now} }

func (s *fakeSystem) After(_ time.Duration, f func()) (stop func()) {
	s.timer = f
	return func() { s.timer = nil }
}

func (s *fakeSystem) Dial(to sentinel.Dial, _ LinkEvents) Link {
	s.dials = append(s.dials, to)
	return deadLink{}
}

func (s *fakeSystem) RunScript(argv []string, limits notifier.Limits) {
	s.scripts = append(s.scripts, strings.Join(argv, " "))
	s.limits = limits
}

func (s *fakeSystem) LookUp(_ string, done func(string)) { s.lookups = append(s.lookups, done) }
func (s *fakeSystem) Save(_ conf.File, done func(error)) { s.saves = append(s.saves, done) }
func (s *fakeSystem) Log(logs.Level, string)             {}
func (s *fakeSystem) Publish(string, string)             {}
func (s *fakeSystem) Exit(int)                           {}

// startDriver monitors a primary that has a name and a notification script.
func startDriver(saveErr error) (*Driver, *fakeSystem) {
	group := conf.Group{Name: "main", Primary: wire.Addr{Host: "db", Port: 1}}
	group.Policy = conf.NewPolicy(conf.DefaultPeriods(), 2)
	group.NotificationScript = "notify"
	file := conf.File{Settings: conf.DefaultSettings(), ID: "myself-0", Groups: []conf.Group{group}}
	file.ResolveHostnames = true

	system := &fakeSystem{}
	d := NewDriver(system, file, sentinel.Options{Random: rng.New(1)})
	d.Start(saveErr)
	return d, system
}

func TestDialWaitsForItsLookup(t *testing.T) {
	_, system := startDriver(nil)
	if len(system.lookups) != 1 || len(system.dials) != 0 {
		t.Fatalf("%d lookups, dials %v, want 1 and none", len(system.lookups), system.dials)
	}
	system.lookups[0]("10.0.0.1")
	if len(system.dials) != 3 || system.dials[0].Addr.Host != "10.0.0.1" || system.dials[0].Name != "db" {
		t.Errorf("dials = %v, want 3, to 10.0.0.1 with the name db", system.dials)
	}
}

func TestScriptsGetValkeysLimits(t *testing.T) {
	_, system := startDriver(nil)
	if !slices.Equal(system.scripts, []string{"notify +monitor master main db 1 quorum 2"}) {
		t.Errorf("scripts = %q, want notify +monitor master main db 1 quorum 2", system.scripts)
	}
	if system.limits != (notifier.Limits{Runtime: time.Minute, RetryDelay: 30 * time.Second}) {
		t.Errorf("limits = %+v, want Runtime 1m and RetryDelay 30s", system.limits)
	}
}

func TestFailedFirstSaveIsRepeatedAfterASecond(t *testing.T) {
	_, system := startDriver(errors.New("no space left"))
	if len(system.saves) != 0 {
		t.Fatal("the failed save was retried at once, want a delay")
	}
	system.now += time.Second
	system.timer()
	if len(system.saves) != 1 {
		t.Errorf("%d saves after a second, want 1", len(system.saves))
	}
}

func TestStopWaitsForTheLastSave(t *testing.T) {
	d, system := startDriver(nil)
	d.Step(func(n *sentinel.Node) { n.Configure(n.Settings()) })
	stopped := false
	d.Stop(func() { stopped = true })
	if stopped {
		t.Fatal("Stop finished while a save was running")
	}
	system.saves[0](nil)
	if !stopped || system.timer != nil {
		t.Fatalf("after the save: stopped %t, tick scheduled %t, want true, false", stopped, system.timer != nil)
	}

	system.lookups[0]("10.0.0.1")
	d.Step(func(*sentinel.Node) { d.Resolve("other", nil) })
	if len(system.dials) != 0 || len(system.lookups) != 1 || system.timer != nil {
		t.Errorf("a stopped driver goes on: %+v", system)
	}
}
