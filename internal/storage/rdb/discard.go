package rdb

// Discard is a FunctionSink that keeps nothing. Sinks that care for only some of the
// records embed it.
type Discard struct{}

// SelectDB implements Sink.
func (Discard) SelectDB(int) error { return nil }

// ResizeDB implements Sink.
func (Discard) ResizeDB(_, _ uint64) error { return nil }

// Aux implements Sink.
func (Discard) Aux(_, _ []byte) error { return nil }

// Key implements Sink.
func (Discard) Key(_ []byte, _ Meta, typ byte, r *Reader) error { return Skip(r, typ) }

// Function implements FunctionSink.
func (Discard) Function([]byte) error { return nil }

// ModuleAux implements ModuleAuxSink.
func (Discard) ModuleAux(r *ModuleReader, _ ModuleWhen) error { return r.Skip() }

// SlotImport implements SlotImportSink.
func (Discard) SlotImport([]byte, []SlotRange) error { return nil }
