package server

import (
	"strings"
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/netio"
	"sigrun/internal/notify/pubsub"
	"sigrun/internal/testkit"
)

// publishDuring has a message arrive from another cluster node whenever a command runs.
func (r *slowRig) publishDuring(name, channel string) {
	bus := r.engine.Sessions.Hub.NewPublisher(session.NoWorker)
	r.wrap(name, func(c *command.Ctx, run command.Handler) error {
		bus.Publish(pubsub.Channel, []byte(channel), []byte("foreign"))
		return run(c)
	})
}

func TestMessagesOfATransactionOrScriptStayTogether(t *testing.T) {
	const channel = "__keyevent@0__:set"
	primary := startSlow(t, netio.DriverAuto, 2, "notify-keyspace-events", "E$", "repl-diskless-sync-delay", "0")
	replica := startSlow(t, netio.DriverAuto, 2, "notify-keyspace-events", "E$")
	replica.do("REPLICAOF " + strings.Replace(primary.addr, ":", " ", 1))
	testkit.Eventually(t, "the sync", func() bool { return replica.look.Info("master_link_status") == "up" })
	var subscribers []*testkit.Client
	for _, r := range []*slowRig{primary, replica} {
		r.publishDuring("incr", channel)
		subscriber := r.dial()
		subscriber.MustDo("SUBSCRIBE", channel)
		subscribers = append(subscribers, subscriber)
	}

	for _, lines := range [][]string{
		{"MULTI", "PUBLISH " + channel + " k", "INCR k", "PUBLISH " + channel + " k", "EXEC"},
		{"MULTI", "SET k 1", "INCR k", "SET k 1", "EXEC"},
		{evalLine("closed", "k", "'set',K,1", "'incr',K", "'set',K,1")},
		{evalLine("open", "k", "'set',K,1", "'incr',K", "'publish','"+channel+"',K")},
	} {
		send(t, primary.dial(), lines...)
		for _, subscriber := range subscribers {
			const head = "message " + channel
			receive(t, subscriber, head+" foreign", head+" k", head+" k")
		}
	}
}

func TestSubscriberGetsAllMessagesOfATransactionOrNone(t *testing.T) {
	for _, lines := range [][]string{
		{"MULTI", "PUBLISH news 1", "SMEMBERS k", "PUBLISH news 2", "EXEC"},
		{evalLine("closed", "k", "'publish','news',1", "'smembers',K", "'publish','news',2")},
	} {
		r := startSlow(t, netio.DriverAuto, 2)
		leaving := r.dial()
		leaving.MustDo("SUBSCRIBE", "news")
		p := r.trap("smembers")
		r.start(p, lines...)
		send(t, leaving, "UNSUBSCRIBE")
		joining := r.dial()
		send(t, joining, "SUBSCRIBE news", "PING nothing")
		r.await("sigrun_parked_clients", 2)
		p.letGo()
		receive(t, leaving, "message news 1", "message news 2", "unsubscribe news 0")
		receive(t, joining, "subscribe news 1", "pong nothing")
	}
}
