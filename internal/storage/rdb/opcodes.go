package rdb

import (
	"sigrun/internal/base/hashslot"
	"sigrun/internal/sys/logs"
)

// opcodes holds what to do at each opcode.
var opcodes = [256]func(*loader) error{
	OpUpdate:        (*loader).update,
	OpSlotImport:    (*loader).slotImport,
	OpSlotInfo:      (*loader).slotInfo,
	OpFunction:      (*loader).function,
	OpFunctionPreGA: (*loader).functionPreGA,
	OpModuleAux:     (*loader).moduleAux,
	OpIdle:          (*loader).idle,
	OpFreq:          (*loader).freq,
	OpAux:           (*loader).aux,
	OpResizeDB:      (*loader).resizeDB,
	OpExpireMs:      (*loader).expireMs,
	OpExpire:        (*loader).expire,
	OpSelectDB:      (*loader).selectDB,
	OpEOF:           (*loader).eof,
}

// foreignOpcodes holds the handlers for opcodes that mean something else in the files of Redis 7.4 and later.
var foreignOpcodes = [256]func(*loader) error{
	OpRAMUse:       (*loader).hint,
	OpSlotNumber:   (*loader).hint,
	OpHashTemplate: (*loader).hashTemplate,
	OpKeyMeta:      (*loader).keyMeta,
}

// handler returns what to do at code, nil if it is no opcode.
func (l *loader) handler(code byte) func(*loader) error {
	if l.file.Foreign() && foreignOpcodes[code] != nil {
		return foreignOpcodes[code]
	}
	return opcodes[code]
}

// update refuses the commands that a primary with Valkey 9.2 sends between the keys of
// a full synchronisation; nothing here loads such a stream yet.
func (l *loader) update() error {
	if l.file.Version < newest {
		return l.unknownType(OpUpdate)
	}
	return l.r.Refusef("The RDB file contains commands, like a replication stream, and can't be loaded from disk")
}

func (l *loader) eof() error {
	l.done = true
	return nil
}

func (l *loader) selectDB() error {
	db, err := l.r.Len()
	if err != nil {
		return err
	}
	if db >= uint64(l.o.Databases) {
		return l.r.Refusef(
			"FATAL: Data file was created with a Valkey server configured to handle more than %d databases. Exiting",
			l.o.Databases)
	}
	l.db = int(db)
	return l.sink.SelectDB(l.db)
}

func (l *loader) resizeDB() error {
	keys, err := l.r.Len()
	if err != nil {
		return err
	}
	expires, err := l.r.Len()
	if err != nil {
		return err
	}
	return l.sink.ResizeDB(keys, expires)
}

func (l *loader) expire() error {
	seconds, err := l.r.Uint32()
	l.meta.ExpireMs = int64(int32(seconds)) * 1000
	return err
}

func (l *loader) expireMs() (err error) {
	l.meta.ExpireMs, err = l.r.Millis()
	return err
}

func (l *loader) idle() error {
	seconds, err := l.r.Len()
	l.meta.LRUIdle = int64(min(seconds, 1<<62))
	return err
}

func (l *loader) freq() error {
	n, err := l.r.Byte()
	l.meta.LFUFreq = int(n)
	return err
}

// slotInfo skips Redis's hint about the size of a slot.
func (l *loader) slotInfo() error { return l.r.SkipLens(3) }

// hint skips a number that Sigrun does not use.
func (l *loader) hint() error { return skipLen(l.r) }

func (l *loader) functionPreGA() error {
	return l.r.Corruptf("Pre-release function format not supported.")
}

func (l *loader) function() error {
	code, err := l.r.String()
	if err != nil {
		return err
	}
	sink, ok := l.sink.(FunctionSink)
	if !ok {
		return l.r.Refusef("The RDB file contains a function library, and functions are not supported here")
	}
	return sink.Function(code)
}

// ReadModuleAux reads what precedes the parts of a module's auxiliary data and returns
// the module type's id.
func (r *Reader) ReadModuleAux() (id uint64, when ModuleWhen, err error) {
	var head [3]uint64 // the id, then the code and the value of a part
	for i := range head {
		if head[i], err = r.Len(); err != nil {
			return 0, 0, err
		}
	}
	if head[1] != moduleUint {
		return 0, 0, r.Corruptf("bad when_opcode")
	}
	return head[0], ModuleWhen(head[2]), nil
}

// moduleAux delivers a module's auxiliary record to the sink. A record that the sink cannot take is refused, unless it
// is empty or SkipModules is set.
func (l *loader) moduleAux() error {
	id, when, err := l.r.ReadModuleAux()
	if err != nil {
		return err
	}
	if sink, ok := l.sink.(ModuleAuxSink); ok && moduleRecords.knows(ModuleID(id)) {
		return sink.ModuleAux(&ModuleReader{ID: ModuleID(id), r: l.r}, when)
	}
	switch blank, err := readModuleParts(l.r); {
	case err != nil:
		return err
	case blank:
		l.o.Log(logs.Notice, "Skipped an empty record of the module '%s'", ModuleTypeName(id))
	case !l.o.SkipModules:
		return l.r.Refusef("The RDB file contains AUX module data I can't load: no matching module '%s'",
			ModuleTypeName(id))
	default:
		l.stats.ModuleData++
	}
	return nil
}

// ReadSlotImport reads a slot import record, and returns the job's name and its slot ranges.
func (r *Reader) ReadSlotImport() (job []byte, ranges []SlotRange, err error) {
	view, err := r.String()
	if err != nil {
		return nil, nil, err
	}
	if len(view) != slotImportName {
		return nil, nil, r.Corruptf("Invalid slot import job name length in RDB")
	}
	job = append(job, view...)
	n, err := r.Len()
	if err == nil && n > hashslot.Slots {
		err = r.Corruptf("Invalid number of slot import ranges in RDB: %d", n)
	}
	for ; err == nil && n > 0; n-- {
		var s SlotRange
		s, err = r.slotRange()
		ranges = append(ranges, s)
	}
	return job, ranges, err
}

func (r *Reader) slotRange() (SlotRange, error) {
	first, err := r.Len()
	if err != nil {
		return SlotRange{}, err
	}
	last, err := r.Len()
	if err != nil {
		return SlotRange{}, err
	}
	if first > last || last >= hashslot.Slots {
		return SlotRange{}, r.Corruptf("Invalid slot import range in RDB: start=%d end=%d", first, last)
	}
	return SlotRange{First: int(first), Last: int(last)}, nil
}

func (l *loader) slotImport() error {
	job, ranges, err := l.r.ReadSlotImport()
	if err != nil {
		return err
	}
	sink, ok := l.sink.(SlotImportSink)
	if !ok {
		return l.r.Refusef("The RDB file contains a slot import in progress, but this server is not in cluster mode")
	}
	return sink.SlotImport(job, ranges)
}
