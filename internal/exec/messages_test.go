package exec

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec/exectest"
	"sigrun/internal/exec/session"
	"sigrun/internal/notify/pubsub"
	"sigrun/internal/notify/tracking"
)

func publish(r *workerRig, text string) {
	r.w.messages.publisher.Publish(pubsub.Channel, []byte("c"), []byte(text))
}

func track(r *workerRig, s *session.Session, mode tracking.Mode, target *session.Session) {
	s.Proto3 = true
	var to *tracking.Target
	if target != nil {
		to = target.TrackingTarget()
	}
	r.w.messages.tracker.enable(s, mode, nil, to)
}

func runWithMessages(r *workerRig, s *session.Session, lines ...string) {
	for _, line := range lines {
		r.Run(s, line)
		r.w.messages.afterRequest(s, r.w.frame.ctx.Spec)
	}
}

func TestMessageGoesBetweenRepliesInEachProtocol(t *testing.T) {
	r := newWorkerRig(t)
	two, three := r.Connect(), r.Connect()
	three.Proto3 = true
	two.Subscribe(pubsub.Channel, []byte("c"))
	three.Subscribe(pubsub.Channel, []byte("c"))
	for _, size := range []int{1, minSharedOutput} {
		text := strings.Repeat("m", size)
		publish(r, text)
		runWithMessages(r, three, "set k v", "strlen k")
		want := fmt.Sprintf("3 $7 message $1 c $%d %s", size, text)
		exectest.Equal(t, "RESP2", r.Received(two), "*"+want)
		exectest.Equal(t, "RESP3", r.Received(three), "+OK >"+want+" :1")
	}
}

func TestNoMessageFollowsTheEndOfASubscription(t *testing.T) {
	r := newWorkerRig(t)
	s := r.Connect()
	s.Subscribe(pubsub.Channel, []byte("c"))
	publish(r, "m")
	r.Load(s, "reset").W.OK()
	s.StopListening()
	r.w.messages.mailbox.unsubscribed(s)
	r.w.messages.flush()
	exectest.Equal(t, "output", r.Received(s), "*3 $7 message $1 c $1 m +OK")
}

func TestEventsObeyTheirClasses(t *testing.T) {
	r := newWorkerRig(t)
	s := r.Connect()
	s.Subscribe(pubsub.Pattern, []byte("*"))
	exectest.Equal(t, "without K or E", r.w.messages.events.configure(config.NotifyList), nil)
	events := r.w.messages.events.configure(config.NotifyKeyspace | config.NotifyList)
	events.KeyEvent(command.EventString, "set", []byte("k"), 1)
	events.KeyEvent(command.EventList, "lpop", []byte("k"), 1)
	r.w.messages.flush()
	exectest.Equal(t, "events", r.Received(s), "*4 $8 pmessage $1 * $16 __keyspace@1__:k $4 lpop")
}

func TestLongKeyIsNotRepeatedWithoutBound(t *testing.T) {
	r := newWorkerRig(t)
	s := r.Connect()
	key := bytes.Repeat([]byte("k"), 1<<20)
	s.Subscribe(pubsub.Channel, slices.Concat([]byte("__subkeyspaceitem@0__:"), key, []byte("\nwatched")))
	for others, want := range map[int]bool{1: true, 100: false} {
		// Received begins a new tick, which reads the settings again.
		events := r.w.messages.events.configure(config.NotifySubkeyspaceItem | config.NotifyHash)
		fields := append(slices.Repeat([][]byte{[]byte("f")}, others), []byte("watched"))
		events.FieldEvent("hset", key, fields, 0)
		r.w.messages.flush()
		exectest.Equal(t, fmt.Sprint("an event beside ", others), r.Received(s) != "", want)
	}
}

func TestMonitorHidesSecretsAndAdministration(t *testing.T) {
	r := newWorkerRig(t)
	s := r.Connect()
	s.Monitor()
	r.Clock.Advance(42 * time.Microsecond)
	r.w.messages.monitor.ran(r.Load(s, "config get dir"), s)
	c := r.Load(s, "auth secret")
	c.Hide(1)
	r.w.messages.monitor.ran(c, s)
	r.w.messages.flush()
	exectest.Equal(t, "lines", r.Received(s), `+1700000000.000042 [0 127.0.0.1:1] "auth" "(redacted)"`)
}

func TestInvalidation(t *testing.T) {
	const once, never = "_ :1 >2 $10 invalidate *1 $1 k :2", "_ :1 :2"
	for _, c := range []struct {
		mode    tracking.Mode
		caching bool
		want    string
	}{
		{0, false, once}, {tracking.NoLoop, false, never},
		{tracking.OptIn, true, once}, {tracking.OptIn, false, never},
		{tracking.OptOut, false, once}, {tracking.OptOut, true, never},
	} {
		r := newWorkerRig(t)
		s := r.Connect()
		track(r, s, c.mode, nil)
		s.Push.Caching = c.caching
		runWithMessages(r, s, "get k", "incr k", "incr k")
		exectest.Equal(t, fmt.Sprintf("mode %v, caching %v", c.mode, c.caching), r.Received(s), c.want)
		exectest.Equal(t, "caching afterwards", s.Push.Caching, false)
	}
}

func TestBrokenRedirection(t *testing.T) {
	r := newWorkerRig(t)
	s := r.Connect()
	target := r.Connect()
	track(r, s, 0, target)
	target.Drop()
	runWithMessages(r, s, "get k", "incr k")
	exectest.Equal(t, "output", r.Received(s), fmt.Sprint("_ :1 >2 $21 tracking-redir-broken :", target.ID))
}
