package backup

import (
	"errors"
	"fmt"
	"io"
	"math"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/num"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/replstream"
	"sigrun/internal/tools/shared/report"
)

// scan reads the snapshot of a shard to its end, and describes it. It checks the structure and the server's own
// checksum, because ours would also vouch for what was damaged on its way here.
func scan(file io.Reader, of *deployment.Primary, meter *report.Meter) (archive.Shard, error) {
	sink := &scanSink{slots: of.Slots}
	stats, err := sink.read(file, meter)
	if err != nil {
		return archive.Shard{}, fmt.Errorf("cannot use the snapshot of %s: %w", of.Conn.Addr, err)
	}

	shard := archive.Shard{Server: of.Conn.Addr, Keys: stats.Loaded + stats.ModuleKeys, Databases: sink.lastDB + 1}
	shard.Number, shard.Position, shard.Members = of.Number, sink.position, of.Members()
	shard.Origin = archive.OriginOf(of.Info, sink.lineage)
	if now := of.Info.Int("server_time_usec") / 1000; now != 0 { // a replica's data is as old as its last news
		shard.Time = now - 1000*max(of.Info.Int("master_last_io_seconds_ago"), 0)
	}
	if of.IsShard {
		shard.SetSlots(of.Slots)
	}
	if sink.record != "" {
		err = shard.SetRecord(sink.record)
	}
	return shard, err
}

// scanPosition reads a snapshot without keys, and returns its position.
func scanPosition(file io.Reader, meter *report.Meter) (replstream.Position, error) {
	sink := new(scanSink)
	_, err := sink.read(file, meter)
	if err == nil && sink.position.ID == "" {
		err = errors.New("the server does not name its position")
	}
	return sink.position, err
}

// scanSink refuses what belongs to another shard, so that no key is in a backup twice.
type scanSink struct {
	rdb.Discard
	slots      *hashslot.SlotSet
	lastDB     int
	unreported int // keys not yet added to the progress meter
	position   replstream.Position
	lineage    rdb.Lineage
	record     string // the shard record; "" outside a cluster of quorum groups
}

func (s *scanSink) read(file io.Reader, meter *report.Meter) (rdb.LoadStats, error) {
	options := rdb.LoadOptions{Databases: math.MaxInt32, SkipModules: true, Progress: func(int64) error {
		meter.Add(s.unreported)
		s.unreported = 0
		return nil
	}}
	stats, err := rdb.Load(file, options, s)
	if err == nil {
		_, err = io.Copy(io.Discard, file)
	}
	return stats, err
}

// Aux implements rdb.Sink. A server names its position only if its stream counts every write.
func (s *scanSink) Aux(name, value []byte) error {
	n, _ := num.ParseInt(value)
	switch string(name) {
	case "repl-id":
		s.position.ID = string(value)
	case "repl-offset":
		s.position.Offset = n
	case "repl-stream-db":
		s.position.DB = int(max(n, 0))
	case rdb.AuxLineage:
		s.lineage = rdb.Lineage(value)
	case rdb.AuxShardRecord:
		s.record = string(value)
	}
	return nil
}

// SelectDB implements rdb.Sink.
func (s *scanSink) SelectDB(db int) error {
	s.lastDB = max(s.lastDB, db)
	return nil
}

// Key implements rdb.Sink.
func (s *scanSink) Key(key []byte, _ rdb.Meta, typ byte, r *rdb.Reader) error {
	if !s.slots.Has(hashslot.Slot(key)) {
		return fmt.Errorf("it has keys in slot %d, which belongs to another shard; let the resharding finish, "+
			"or run sigrun cli --cluster fix", hashslot.Slot(key))
	}
	s.unreported++
	return rdb.Skip(r, typ)
}

// SlotImport implements rdb.SlotImportSink.
func (*scanSink) SlotImport([]byte, []rdb.SlotRange) error {
	return errors.New("it is still importing slots; let the resharding finish")
}
