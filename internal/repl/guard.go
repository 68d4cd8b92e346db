package repl

import (
	"fmt"
	"time"
)

// refusalLimit is how long a replica refuses to sync from an empty primary when writes or failovers may depend on that
// replica. A failover that saves the data has to begin within this time.
const refusalLimit = 10 * time.Second

// emptyGuard keeps a replica from copying a primary that has restarted without its data.
// The replica may hold the last copy.
//
// A replica that refuses soon stops being a candidate for Sentinels, and it does not count for
// min-replicas-to-write. Where either matters, and in a cluster, the guard gives up after refusalLimit.
// The replica then saves its data to a file, and copies the primary if that has worked.
type emptyGuard struct {
	armed     bool   // the data came from this primary, and there was no REPLICAOF since
	followed  string // the primary's replication ID when the guard was armed
	refusedID string // the empty primary's replication ID
	reason    string // "" unless a snapshot was refused

	refusedAt time.Duration // time of the first refusal
	needed    bool          // writes or failovers may depend on this replica
	givingUp  bool          // the refusal has lasted too long, so the next snapshot is accepted
	saved     bool          // the driver has been told to save the data
}

// arm protects the present data.
func (g *emptyGuard) arm(c *core) { *g = emptyGuard{armed: true, followed: c.history.ID} }

// Origin is what a primary tells about where its data comes from. The zero value tells nothing.
type Origin struct {
	Replica    bool   // the primary is itself a replica of another server
	PreviousID string // the primary's History.PreviousID
	BranchedAt int64
}

// explains reports whether a primary of this origin may well have fewer keys than the replica.
//
// A server in the middle of a chain holds what its own primary has, and it is for that server to
// refuse. One that has all of our history has deleted the keys itself. That a primary has loaded a
// file explains nothing: a stale snapshot looks just like a backup that was restored on purpose.
func (g *emptyGuard) explains(c *core, o Origin) bool {
	hasOurHistory := o.PreviousID == g.followed && o.BranchedAt >= c.at.End
	return o.Replica || hasOurHistory
}

// suspects reports whether a primary with the history id may have lost its data.
func (g *emptyGuard) suspects(c *core, id string) bool {
	return g.armed && c.settings.Replica.KeepData && id != g.followed
}

// refuses reports whether to reject a snapshot with replication ID id at offset because the primary seems to have lost
// its data. If so, it records the refusal.
//
// A primary that was flushed on purpose keeps its ID. One that has lost its data has a new
// ID and starts again at offset 0. Clients may already have written to it, so it need not
// be completely empty.
func (g *emptyGuard) refuses(c *core, id string, offset, oldKeys, newKeys int64) bool {
	if oldKeys == 0 || newKeys < 0 {
		return false
	}
	keepsHalf := 2*newKeys >= oldKeys
	isAhead := offset > c.at.End
	if newKeys > 0 && (keepsHalf || isAhead) {
		return false
	}
	if !g.refusing() {
		g.refusedAt = c.at.Now
	}
	g.refusedID = id
	g.reason = fmt.Sprintf("The primary seems to have restarted without its data: "+
		"it has %d keys and this replica has %d. This replica keeps its data. Send REPLICAOF NO ONE to promote it. "+
		"To copy the primary anyway repeat REPLICAOF or set replica-refuse-empty-primary to no.", newKeys, oldKeys)
	return true
}

// stillRefuses reports whether id was refused before. New writes do not bring back what the
// primary has lost.
func (g *emptyGuard) stillRefuses(c *core, id string) bool {
	return g.refusing() && !g.givingUp && id == g.refusedID && c.settings.Replica.KeepData
}

// startsGivingUp ends a refusal that has lasted for refusalLimit while writes or failovers may depend on this replica.
// It returns true only once.
func (g *emptyGuard) startsGivingUp(c *core, clustered bool) bool {
	endangers := g.needed || clustered
	if !g.refusing() || g.givingUp || !endangers || c.since(g.refusedAt) < refusalLimit {
		return false
	}
	g.givingUp = true
	c.warnf("The primary that lost its data has not been replaced. This replica is saving its data to copy " +
		"the primary, because writes or failovers may depend on a connected replica.")
	return true
}

func (g *emptyGuard) refusing() bool { return g.reason != "" }

// lifted reports, once, that the operator has turned the guard off after a refusal.
func (g *emptyGuard) lifted(c *core) bool {
	if !g.refusing() || c.settings.Replica.KeepData {
		return false
	}
	*g = emptyGuard{}
	return true
}
