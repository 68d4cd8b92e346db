package quorum

import (
	"errors"
	"fmt"

	"sigrun/internal/quorum/wal"
)

// repairs handles corrupt files. If the keyspace does not need the corrupt bytes, the member rewrites its files from
// memory. Otherwise it gives up its log and its ID, so that it never votes after having lost entries.
type repairs struct {
	n *Node
	// keptFiles tells the operator about files that were quarantined because they may hold the only copy of some
	// writes. It is "" if this process has kept none.
	keptFiles string
}

// FileDamaged reports a file of the log that is damaged or cannot be read, such as an error of a wal.Scrubber. The
// member goes on as it is, and replaces all its files by a new snapshot.
func (n *Node) FileDamaged(err error) {
	if n.raft == nil || n.log.Repair.InProgress() {
		return
	}
	n.warnf("One of this member's files is corrupt: %v. Rewriting the files from memory. Check the disk.", err)
	n.log.Repair.Begin()
	n.disk.cleanUp(nil, n.log.Repair.Roll, func() {})
}

// readFailed handles an error from reading entries or a snapshot that the keyspace still needs.
func (r *repairs) readFailed(err error) {
	switch {
	case !isDamage(err):
		r.n.fail(err)
	case r.n.id != 0: // ID 0 means that the log was already given up
		r.giveUpLog(err)
	}
}

func isDamage(err error) bool { return errors.As(err, new(*wal.DamageError)) }

func (r *repairs) giveUpLog(damage error) {
	r.n.warnf("This member's files are damaged: %v. It moves them aside, and joins the group again as a new member.",
		damage)
	r.rejoin(r.n.log.Quarantine)
}

// keepAndRejoin rejoins the group as a new member, and keeps the old log, which is intact and may be the only copy of
// some writes. The log moves to a directory whose name begins with kind. reason is a sentence for the operator.
func (r *repairs) keepAndRejoin(kind, reason string) {
	log, name := r.n.log, fmt.Sprintf("%s-%016x", kind, uint64(r.n.id))
	r.keptFiles = reason + " This member joins the group again and keeps its old files in quorum/" + name + ". Run " +
		"sigrun quorum export on that directory to get the data. This message remains until the next restart."
	r.n.warnf("%s", r.keptFiles)
	r.rejoin(func() error { return log.Repair.QuarantineAs(name) })
}

// rejoin gives up this member's identity and its log, which renameToBackup moves out of the way.
func (r *repairs) rejoin(quarantine func() error) {
	n := r.n
	n.self = n.discovery.ownAddr()
	n.forks.members = nil
	n.leave()
	n.id, n.group = 0, ""
	n.committed = newCursor(position{meta: new(Metadata)})
	n.founding.cancel()
	n.data.discard()
	n.snapshots.reset()
	n.disk.cancel()
	n.disk.run(nil, quarantine, func() { n.id = n.cfg.newID() })
}
