package replication

import "sigrun/test/sim"

const rdbFile, aofFile = "dump.rdb", "appendonly.aof"

// store is the model of a server's data, feed and files.
type store struct {
	state
	disk *sim.Disk

	feed       []byte            // the stream since the backlog began
	past       map[int64]dataset // the data at each offset of feed between two commands
	previousID string
	branchedAt int64

	useAOF    bool
	stale     bool   // the AOF holds an older state, and needs a rewrite
	unwritten []byte // pending AOF bytes, while the disk is full
	synced    state  // what the AOF would restore after a power cut
}

// openStore loads a server's files. An AOF is a snapshot and then the stream, with a HISTORY
// record wherever the ID changes.
func openStore(disk *sim.Disk, useAOF bool) *store {
	s := &store{disk: disk, useAOF: useAOF, stale: true, past: map[int64]dataset{}}
	file := disk.Read(rdbFile)
	if useAOF {
		file = disk.Read(aofFile)
	}
	var size int
	for s.state, size = parseSnapshot(file); size > 0; {
		var commands [][]string
		file = file[size:]
		commands, size = parseUnit(file)
		if size > 0 && commands[0][0] == "HISTORY" {
			s.id = commands[0][1]
			continue
		}
		for _, words := range commands {
			s.execute(words)
		}
		s.offset += int64(size)
	}
	return s
}

func (s *store) feedStart() int64 { return s.offset - int64(len(s.feed)) }

// extend adds commands that have been executed to the stream.
func (s *store) extend(b []byte) {
	s.feed = append(s.feed, b...)
	s.offset += int64(len(b))
	s.past[s.offset] = s.data
	s.writeAOF(b)
}

func (s *store) rebase(offset int64, db int) {
	s.state = state{offset: offset, db: db, data: s.data}
	s.stale = true
}

func (s *store) setHistory(id string) {
	s.previousID, s.branchedAt = s.id, s.offset
	if s.id == "" || id == "" {
		s.previousID = ""
		s.feed = nil
		s.past = map[int64]dataset{s.offset: s.data}
	}
	s.id = id
	s.writeAOF(encode("HISTORY", id))
}

// replace changes the data outside of the stream.
func (s *store) replace(data dataset) { s.data, s.stale = data, true }

func (s *store) writeAOF(b []byte) {
	if s.useAOF && !s.stale {
		s.unwritten = append(s.unwritten, b...)
		s.unwritten = s.unwritten[s.disk.Append(aofFile, s.unwritten):]
	}
}

// syncAOF brings the AOF up to date, if the disk has room.
func (s *store) syncAOF() {
	if s.useAOF && s.stale && s.disk.Replace(aofFile, s.snapshot()) {
		s.stale, s.unwritten = false, nil
	}
	s.writeAOF(nil)
	if !s.stale && len(s.unwritten) == 0 {
		s.disk.Sync(aofFile)
		s.synced = s.state
	}
}

// durable is repl.Moment.Durable.
func (s *store) durable() int64 {
	if s.stale {
		return -1
	}
	return s.synced.offset
}

func (s *store) save() { s.disk.Replace(rdbFile, s.snapshot()) }
