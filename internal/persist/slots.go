package persist

import (
	"sigrun/internal/storage/rdb"
)

// SlotImports knows which slots are arriving from other nodes of a cluster. Their keys are saved
// like all others, so a file has to say that nobody may see them yet.
type SlotImports interface {
	// Unfinished returns the imports under way. The caller has locked all partitions.
	Unfinished() []rdb.SlotImport
	// AppendCommands appends the commands that stand for imports in an AOF. It is safe for concurrent use.
	AppendCommands(dst []byte, imports []rdb.SlotImport) []byte
	// Loaded receives the unfinished imports recorded in a newly loaded data set. It does not block.
	Loaded(imports []rdb.SlotImport)
}

// noImports is the SlotImports of a server outside of a cluster.
type noImports struct{}

func (noImports) Unfinished() []rdb.SlotImport                         { return nil }
func (noImports) AppendCommands(dst []byte, _ []rdb.SlotImport) []byte { return dst }
func (noImports) Loaded([]rdb.SlotImport)                              {}
