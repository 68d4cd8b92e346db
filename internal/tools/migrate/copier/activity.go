package copier

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"

	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/remote"
)

// activity records what all workers have done on one primary of the target since Start. It is safe for concurrent use.
type activity struct {
	runID   string
	earlier []string // the IDs of the copier's connections from before Start

	mu      sync.Mutex
	clients []string         // the IDs of its connections since then
	sent    map[string]int64 // by the name of the command, in any case
}

// renewActivities begins an activity for each primary of the target.
func (c *Copier) renewActivities(targets []*deployment.Primary) {
	activities := map[string]*activity{}
	for _, primary := range targets {
		a := &activity{runID: primary.Info["run_id"], sent: map[string]int64{}}
		for _, old := range c.activities {
			if old.runID == a.runID && a.runID != "" { // in another process, the IDs would be those of other clients
				a.earlier = slices.Concat(old.earlier, old.clients)
			}
		}
		activities[primary.Addr] = a
	}
	c.activities = activities
}

// register notes a new connection, and kills the earlier ones. Closing those on our side has not recalled their
// commands, which could otherwise run after the refresh that is meant to replace them.
func (a *activity) register(ctx context.Context, conn *remote.Conn) error {
	conn.BeforeSend = a.count
	commands := []remote.Command{{"CLIENT", "ID"}}
	for _, id := range a.earlier {
		commands = append(commands, remote.Command{"CLIENT", "KILL", "ID", id})
	}
	replies, err := conn.Pipeline(ctx, commands...) // a managed service may refuse these
	if err != nil || replies[0].Err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.clients = append(a.clients, replies[0].Text)
	return nil
}

func (a *activity) count(commands []remote.Command) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, command := range commands {
		a.sent[command[0]]++
	}
}

// Sent returns how many commands of each name the copier has sent to a primary of the target since Start. The names are
// in lower case.
func (c *Copier) Sent(addr string) map[string]int64 {
	a := cmp.Or(c.activities[addr], &activity{})
	a.mu.Lock()
	defer a.mu.Unlock()
	sent := map[string]int64{}
	for name, count := range a.sent {
		sent[strings.ToLower(name)] += count
	}
	return sent
}
