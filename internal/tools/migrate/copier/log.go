package copier

import (
	"context"
	"slices"
	"strings"
	"sync"

	"sigrun/internal/tools/migrate/remote"
	"sigrun/internal/tools/topology"
)

// targetLog records what all workers have done on one primary of the target since Start. It is safe for concurrent use.
type targetLog struct {
	runID   string
	earlier []string // the IDs of the copier's connections from before Start

	mu      sync.Mutex
	clients []string         // the IDs of its connections since then
	sent    map[string]int64 // by the name of the command, in any case
}

// renewLogs begins a log for each primary of the target.
func (c *Copier) renewLogs(targets []topology.Owner) {
	var logs []*targetLog
	for _, primary := range targets {
		log := &targetLog{runID: primary.Info["run_id"], sent: map[string]int64{}}
		for _, old := range c.logs {
			if old.runID == log.runID {
				log.earlier = slices.Concat(old.earlier, old.clients)
			}
		}
		logs = append(logs, log)
	}
	c.logs = logs
}

// register notes a new connection, and kills the earlier ones. Closing those on our side has not recalled their
// commands, which could otherwise run after the refresh that is meant to replace them.
func (l *targetLog) register(ctx context.Context, conn *remote.Conn) error {
	conn.BeforeSend = l.count
	commands := []remote.Command{{"CLIENT", "ID"}}
	for _, id := range l.earlier {
		commands = append(commands, remote.Command{"CLIENT", "KILL", "ID", id})
	}
	replies, err := conn.Pipeline(ctx, commands...) // a managed service may refuse these
	if err != nil || replies[0].Err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.clients = append(l.clients, replies[0].Text)
	return nil
}

func (l *targetLog) count(commands []remote.Command) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, command := range commands {
		l.sent[command[0]]++
	}
}

// Sent returns how many commands of each name the copier has sent to a primary of the target since Start. The names are
// in lower case. target is an index of its Primaries.
func (c *Copier) Sent(target int) map[string]int64 {
	l := c.logs[target]
	l.mu.Lock()
	defer l.mu.Unlock()
	sent := map[string]int64{}
	for name, count := range l.sent {
		sent[strings.ToLower(name)] += count
	}
	return sent
}
