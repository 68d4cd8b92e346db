package drive

import (
	"strings"

	"sigrun/internal/net/resp"
	"sigrun/internal/repl"
	"sigrun/internal/repl/wire"
)

// A replica may refuse a primary that has come back without its data. The node decides that, but it needs facts that
// the replication protocol does not carry. The functions in this file gather them. They may take seconds, so a link
// calls them between steps.

// Link is a link to the primary, with the server around it. Its methods may block.
type Link interface {
	// ConcurrentStep runs event on the node without stopping writes; see Stepper.ConcurrentStep.
	ConcurrentStep(event func(n *repl.Node))
	// Ask logs in to the primary on another connection, and sends commands. It returns one reply for each, or nil if
	// the primary does not answer in time.
	Ask(primary repl.Addr, commands ...[]string) []resp.Reply
	// CountKeys counts this server's keys in all databases.
	CountKeys() int64
	// CountExpired counts this server's expired keys in all databases. It may be slow.
	CountExpired() int64
	// SaveLastCopy saves all data to a file of its own, because the primary has lost it. It reports whether the data
	// may be replaced.
	SaveLastCopy() bool
}

// BeforeDial runs before each repl.Dial. If the replica is refusing an empty primary, it asks that primary whether
// writes or Sentinel failovers may depend on the replica, and tells the node.
//
// Sentinels find replicas through the primary, so they may not know one that refuses. But they all subscribe to the
// primary's hello channel.
func BeforeDial(l Link, primary repl.Addr) {
	refusing := false
	l.ConcurrentStep(func(n *repl.Node) { refusing = n.View().Link.Refusing })
	if !refusing {
		return
	}
	replies := l.Ask(primary, []string{"INFO"}, []string{"PUBSUB", "NUMSUB", wire.HelloChannel})
	if replies == nil {
		return
	}
	if needed, known := needsReplica(replies[0], replies[1]); known {
		l.ConcurrentStep(func(n *repl.Node) { n.Replica.SetNeeded(needed) })
	}
}

// needsReplica interprets a primary's replies to INFO and PUBSUB NUMSUB. A primary that does not allow one of these
// commands may well need its replicas.
func needsReplica(info, subscribers resp.Reply) (needed, known bool) {
	if isTransientError(info) || isTransientError(subscribers) {
		return false, false
	}
	parsed := wire.ParseInfo(info.Text)
	mayNeedReplicas := parsed.NeedsReplicas || parsed.Role == ""
	mayHaveSentinels := subscribers.At(1).Text != "0"
	return mayNeedReplicas || mayHaveSentinels, true
}

// isTransientError reports whether r is a transient error, such as BUSY or LOADING. That says nothing about the
// primary, unlike a command that is forbidden or renamed.
func isTransientError(r resp.Reply) bool {
	if r.Err == nil {
		return false
	}
	text := r.Err.Error()
	return !strings.HasPrefix(text, "NOPERM") && !strings.HasPrefix(text, "ERR unknown command")
}

// LoadPlan says how to count keys for repl.Replica.Discard.
type LoadPlan struct {
	CountKeys bool // count the snapshot's keys before deleting the old data

	expired int64 // expired keys in the old data; 0 if they cannot affect the decision
}

// LiveKeys returns how many of the stored keys count as data. A replica keeps expired keys while its link is down, but
// a primary that restarts drops them.
func (p LoadPlan) LiveKeys(stored int64) int64 { return max(stored-p.expired, 0) }

// BeforeLoad runs before each repl.Load, once no other load is running.
func BeforeLoad(l Link, id repl.LinkID) (plan LoadPlan) {
	mustSave := false
	l.ConcurrentStep(func(n *repl.Node) { mustSave = n.Replica.MustSaveData() })
	if mustSave && !l.SaveLastCopy() {
		l.ConcurrentStep(func(n *repl.Node) { n.Replica.SaveFailed() })
	}

	if keys := l.CountKeys(); keys > 0 {
		primaryKeys, mayRefuse := reportOrigin(l, id)
		if mayRefuse && 2*primaryKeys < keys {
			plan.expired = l.CountExpired()
		}
	}
	l.ConcurrentStep(func(n *repl.Node) { plan.CountKeys = n.Replica.NeedsKeyCount() })
	return plan
}

// reportOrigin tells the node where the primary's data comes from, if the node might refuse the snapshot. It returns
// the primary's key count, and whether a refusal is still possible.
func reportOrigin(l Link, id repl.LinkID) (primaryKeys int64, mayRefuse bool) {
	var primary repl.Addr
	l.ConcurrentStep(func(n *repl.Node) {
		mayRefuse = n.Replica.NeedsOrigin()
		primary = n.Conditions().Primary
	})
	if !mayRefuse {
		return 0, false
	}

	info, isReplica := AskInfo(l, primary)
	origin := repl.Origin{Replica: isReplica, PreviousID: info.PreviousHistory, BranchedAt: info.BranchedAt}
	l.ConcurrentStep(func(n *repl.Node) {
		n.Replica.ReportOrigin(id, origin)
		mayRefuse = n.Replica.NeedsOrigin()
	})
	return info.Keys, mayRefuse
}

// AskInfo returns the primary's INFO, or the zero value, and whether that server is a replica itself. HELLO tells the
// latter even to a user who may not run INFO.
func AskInfo(l Link, primary repl.Addr) (info wire.Info, isReplica bool) {
	replies := l.Ask(primary, []string{"INFO"}, []string{"HELLO", "2"})
	if replies == nil {
		return wire.Info{}, false
	}
	info = wire.ParseInfo(replies[0].Text)
	return info, info.Role == wire.Replica || replies[1].Field("role").Text == "replica"
}
