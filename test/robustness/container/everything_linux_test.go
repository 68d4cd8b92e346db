package container

// everything has a snapshot, a frozen replica, slow readers, stalled subscribers, 1,000 new connections and heavy reads
// at once. The server may drop any of them, but not the ordinary client, and no key.
func everything(tr *trial) {
	s := tr.start()
	l := s.fillWithLargeKeys()
	c := s.newCrowd(s.plain())
	expectKeys, replica := s.keepsKeys(), s.addReplica()
	readers, a, workers := s.newReaders(), s.newAudience(20, 20), repeat(4, s.newWorker)
	for _, w := range workers {
		w.mayDrop = true
	}
	reads := spread(workers, l.reads())

	replica.Process.Pause()
	s.ask(readers)
	v, readsDone := s.begin(bgSave), tr.beside(reads...)
	for _, r := range readers {
		c.grow()
		a.publish(5*mb, valueSize)
		s.overwrite(10 * mb)
		r.read(mb / valueSize)
	}
	s.overwriteUntil("the heavy reads", readsDone)
	v.finishOrAbort()

	a.noteDrops()
	drain(readers)
	replica.Process.Resume()
	s.expectCopy(replica)
	expectKeys()
}
