package server

import (
	"sigrun/internal/command"
	"sigrun/internal/exec/state"
	"sigrun/internal/sys/vfs"
)

const errMisconfRDB = command.ReplyError("MISCONF Valkey is configured to save RDB snapshots, " +
	"but it's currently unable to persist to disk. " +
	"Commands that may modify the data set are disabled, because this instance is configured to report errors during writes " +
	"if RDB snapshotting fails (stop-writes-on-bgsave-error option). Please check the Valkey logs for details about the RDB error.")

// diskFailed makes the server refuse writes. It also releases the replies to reads that wait for
// the failed write.
func (s *Server) diskFailed(upTo uint64) {
	s.engine.State.Set(state.DiskError, true)
	if !s.group.Governs() {
		s.net.ReleaseReads(upTo)
	}
}

// aofSafe releases the replies that wait for the AOF to reach the feed offset upTo. It does nothing in a quorum group,
// where replies wait for the commit instead.
func (s *Server) aofSafe(upTo uint64) {
	if !s.engine.Durability.Grouped() {
		s.net.Release(upTo)
	}
}

// DiskError is the reply to writes while the disk can't be written.
func (c *core) DiskError() error {
	if err := c.group.DiskError(); err != nil {
		return err
	}
	if err := c.persist.AOF.Err(); err != nil {
		return command.ReplyError("MISCONF Errors writing to the AOF file: " + vfs.Reason(err))
	}
	if c.persist.Saver.Broken() && !c.group.Governs() { // a quorum group does not rely on the RDB file
		return errMisconfRDB
	}
	return nil
}
