package link

import (
	"context"
	"time"

	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/net/client"
	"sigrun/internal/repl"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// askTimeout is how long a sync may wait for the primary to answer a query on a separate connection.
const askTimeout = 15 * time.Second

// ConcurrentStep implements drive.Link.
func (l *uplink) ConcurrentStep(event func(n *repl.Node)) { l.u.d.concurrentStep(event) }

// Ask implements drive.Link.
func (l *uplink) Ask(primary repl.Addr, commands ...[]string) []client.Reply {
	cfg := l.u.d.Config
	timeout := min(askTimeout, seconds(cfg.Int(config.ReplTimeout))/4) // the link waits meanwhile
	ctx, cancel := context.WithTimeout(l.ctx, timeout)
	defer cancel()
	login := client.Endpoint{User: cfg.String(config.PrimaryUser), Password: cfg.String(config.PrimaryAuth)}.Login()
	replies := l.u.d.ask(ctx, primary, append(login, commands...))
	if replies == nil {
		return nil
	}
	return replies[len(login):]
}

// CountKeys implements drive.Link.
func (l *uplink) CountKeys() (keys int64) {
	l.u.d.whenRunning(func(w *exec.World) { keys = w.Tx.Global().Inventory().Keys })
	return keys
}

// CountExpired implements drive.Link. It visits every key, and holds a partition only for one bucket.
func (l *uplink) CountExpired() (expired int64) {
	ks := l.u.d.Keyspace
	workerLock := ks.NewWorkerLock()
	defer ks.DropWorkerLock(workerLock)
	t := ks.NewTxn(workerLock, nil)
	count := func(o value.Object) {
		if t.Expiry().Hides(o) {
			expired++
		}
	}
	for _, db := range ks.InUse() {
		var cursor keyspace.FullCursor
		for done := 0.0; done < 1; {
			workerLock.Lock()
			t.Select(db)
			done = cursor.Next(t, count)
			workerLock.Unlock()
		}
	}
	return expired
}
