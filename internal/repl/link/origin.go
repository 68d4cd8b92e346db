package link

import (
	"context"
	"strings"
	"time"

	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/net/client"
	"sigrun/internal/repl"
	"sigrun/internal/repl/wire"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// askTimeout is how long a sync may wait for the answer to a question on another connection.
const askTimeout = 15 * time.Second

// question returns the primary's replies to the commands, or nil if it does not answer in time.
func (l *uplink) question(primary repl.Addr, commands ...[]string) []client.Reply {
	cfg := l.u.d.Engine.Config
	ctx, cancel := context.WithTimeout(l.ctx, min(askTimeout, seconds(cfg.Int(config.ReplTimeout))/4))
	defer cancel()
	login := client.Endpoint{User: cfg.String(config.PrimaryUser), Password: cfg.String(config.PrimaryAuth)}.Login()
	replies := l.u.d.ask(ctx, primary, append(login, commands...))
	if replies == nil {
		return nil
	}
	return replies[len(login):]
}

// askPrimary returns the primary's INFO, or the zero value, and whether that server is a replica
// itself. HELLO tells the latter even to a user who may not run INFO.
func (l *uplink) askPrimary(primary repl.Addr) (info wire.Info, isReplica bool) {
	replies := l.question(primary, []string{"INFO"}, []string{"HELLO", "2"})
	if replies == nil {
		return wire.Info{}, false
	}
	info = wire.ParseInfo(replies[0].Text)
	return info, info.Role == wire.Replica || replies[1].Field("role").Text == "replica"
}

// askRefusedPrimary tells a node that refuses its primary whether anything depends on it. Sentinels
// find replicas through the primary, so they may not know one that refuses. But they all listen to
// the primary's hello channel. A primary that does not tell may have Sentinels too.
func (l *uplink) askRefusedPrimary(primary repl.Addr) {
	d := l.u.d
	refusing := false
	d.note(func(n *repl.Node) { refusing = n.View().Link.Refusing })
	if !refusing {
		return
	}
	replies := l.question(primary, []string{"INFO"}, []string{"PUBSUB", "NUMSUB", wire.HelloChannel})
	if replies == nil {
		return
	}
	if needed, known := needsReplica(replies[0], replies[1]); known {
		d.note(func(n *repl.Node) { n.Replica.Needed(needed) })
	}
}

// needsReplica interprets a primary's replies to INFO and PUBSUB NUMSUB.
func needsReplica(info, listeners client.Reply) (needed, known bool) {
	if failedForNow(info) || failedForNow(listeners) {
		return false, false
	}
	parsed := wire.ParseInfo(info.Text)
	mayNeedReplicas := parsed.NeedsReplicas || parsed.Role == ""
	mayHaveSentinels := listeners.At(1).Text != "0"
	return mayNeedReplicas || mayHaveSentinels, true
}

// failedForNow reports whether r is an error that may pass, such as BUSY or LOADING. That says nothing
// about the primary, unlike a command that is forbidden or renamed.
func failedForNow(r client.Reply) bool {
	if r.Err == nil {
		return false
	}
	text := r.Err.Error()
	return !strings.HasPrefix(text, "NOPERM") && !strings.HasPrefix(text, "ERR unknown command")
}

// explain tells the node where the snapshot comes from, if the node might refuse it. It returns how
// many of this server's keys have expired, or 0 if that cannot change the node's answer. A replica
// keeps such keys while its link is down, and a primary that restarts drops them.
func (l *uplink) explain() (expired int64) {
	d := l.u.d
	var primary repl.Addr
	var keys int64
	needed := false
	d.whenRunning(func(w *exec.Worker) {
		keys, _ = w.Tx.Global().Count()
		d.note(func(n *repl.Node) { needed, primary = keys > 0 && n.Replica.NeedsOrigin(), n.Conditions().Primary })
	})
	if !needed {
		return 0
	}
	info, isReplica := l.askPrimary(primary)
	origin := repl.Origin{Replica: isReplica, PreviousID: info.PreviousHistory, BranchedAt: info.BranchedAt}
	d.note(func(n *repl.Node) {
		n.Replica.Explain(l.id, origin)
		needed = n.Replica.NeedsOrigin()
	})
	if !needed || 2*info.Keys >= keys {
		return 0
	}
	return countExpired(d.Engine.Keyspace)
}

// countExpired returns how many keys of all databases have expired but are still stored. It visits
// every key, and holds a shard only for one bucket. The caller holds no gate.
func countExpired(ks *keyspace.Keyspace) (expired int64) {
	gate := ks.NewGate()
	defer ks.DropGate(gate)
	t := ks.NewTxn(gate, nil)
	count := func(o value.Object) {
		if t.Expiry().Hides(o) {
			expired++
		}
	}
	for _, db := range ks.InUse() {
		var pass keyspace.Pass
		for done := 0.0; done < 1; {
			gate.Lock()
			t.Select(db)
			done = pass.Next(t, count)
			gate.Unlock()
		}
	}
	return expired
}
