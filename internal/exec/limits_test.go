package exec

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sigrun/internal/config"
	"sigrun/internal/exec/exectest"
	"sigrun/internal/exec/session"
	"sigrun/internal/notify/pubsub"
	"sigrun/internal/sys/logs"
)

func TestAccept(t *testing.T) {
	r := newWorkerRig(t)
	r.Set(config.MaxClients, "1")
	remote, first, second := r.ConnectFrom("192.0.2.1"), r.Connect(), r.Connect()
	exectest.Equal(t, "accepted",
		[3]bool{r.w.limits.accept(remote), r.w.limits.accept(first), r.w.limits.accept(second)},
		[3]bool{false, true, false})
	exectest.Contains(t, "protected mode", r.Received(remote), "-DENIED")
	exectest.Equal(t, "maxclients", r.Received(second), "-ERR max number of clients reached")
	exectest.Equal(t, "clients", r.Sessions.Counts.Clients.Load(), 1)
	exectest.Equal(t, "rejected", r.Sessions.Counts.Rejected.Load(), 2)
}

func TestTimeoutSparesClientsThatWait(t *testing.T) {
	r := newWorkerRig(t)
	r.Set(config.Timeout, "5")
	idle, held, subscriber := r.Connect(), r.Connect(), r.Connect()
	held.Set(session.Held, true)
	subscriber.Subscribe(pubsub.Channel, []byte("c"))
	r.NextTick(5 * time.Second)
	r.w.limits.cron()
	exectest.Equal(t, "closed at the limit", idle.Conn.Closed(), false)
	r.NextTick(time.Millisecond)
	r.w.limits.cron()
	exectest.Equal(t, "closed beyond it", idle.Conn.Closed(), true)
	exectest.Equal(t, "others closed", held.Conn.Closed() || subscriber.Conn.Closed(), false)
}

func TestSoftLimitNeedsItsTime(t *testing.T) {
	r := newWorkerRig(t)
	s := r.Connect()
	r.Set(config.ClientOutputBufferLimit, "normal 0 1000 2")
	s.Conn.Write(make([]byte, 100_000)) // the client never reads
	r.NextTick(0)
	r.w.limits.backlogged(s)
	r.NextTick(2 * time.Second)
	r.w.limits.cron()
	exectest.Equal(t, "closed at the limit", s.Conn.Closed(), false)
	r.NextTick(time.Millisecond)
	r.w.limits.cron()
	exectest.Equal(t, "closed beyond it", s.Conn.Closed(), true)
}

func TestStrangersHaveLowLimits(t *testing.T) {
	r := newWorkerRig(t)
	r.User("default", ">secret")
	reader, writer := r.Connect(), r.Connect()
	for excess := range 2 {
		r.w.limits.checkReply(reader, 64<<10-1+excess)
		exectest.Equal(t, "closed for output", r.Sessions.Counts.OutLimit.Load(), int64(excess))
		writer.Conn.In = make([]byte, 1<<20+excess)
		r.w.limits.awaitInput(writer)
		exectest.Equal(t, "closed for input", r.Sessions.Counts.InLimit.Load(), int64(excess))
	}
}

func TestEvictionTakesTheLargestThatItMay(t *testing.T) {
	r := newWorkerRig(t)
	r.Set(config.MaxMemoryClients, "500kb")
	all := []*session.Session{r.Connect(), r.Connect(), r.Connect()}
	for i, s := range all {
		s.Name = strings.Repeat("n", (i+1)*100<<10)
		s.Measure()
	}
	all[2].Set(session.NoEvict, true)
	r.w.limits.evictClients()
	for i, s := range all {
		exectest.Equal(t, fmt.Sprint("evicted client ", i), s.Is(session.Closing), i == 1)
	}
}

func TestOneWarningAboutHTTPPerMinute(t *testing.T) {
	r := newWorkerRig(t)
	warnings := 0
	r.w.engine.ClientLog = logs.NewLimited(r.Clock, func(logs.Level, string, ...any) { warnings++ })
	for range 4 {
		s := r.Connect()
		r.w.limits.refuseHTTP(s)
		exectest.Equal(t, "closed", s.Conn.Closed(), true)
		r.NextTick(40 * time.Second)
	}
	exectest.Equal(t, "warnings", warnings, 2)
}
