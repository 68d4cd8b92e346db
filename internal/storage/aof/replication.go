package aof

// SetPosition records that the present end of the feed is the replication position p, and
// that the bytes from there on belong to its history. An empty ID ends the history. The
// caller keeps others from appending. It does not wait for the disk.
func (w *Writer) SetPosition(p Position) {
	w.out.repl.queue.add(anchor{w.Feed.End(), p})
	w.kick.commit()
}

// Restart is for data that are replaced as a whole. Unless the writer is Off, it closes the
// files, which keep the old data, and is Waiting for the Rewrite that the caller must start.
func (w *Writer) Restart() {
	w.admin.Lock()
	defer w.admin.Unlock()
	w.abandon()
	_ = w.finish() // logged, and the old data are no longer wanted
	if w.State() != Off && !w.dead.Load() {
		w.state.Store(uint32(Waiting))
		w.writeErr.Store(nil)
		w.syncErr.Store(nil)
		w.wake()
	}
}
