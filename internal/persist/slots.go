package persist

import (
	"sigrun/internal/cluster/migration"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/rdb"
)

// SlotImports knows which slots are arriving from other nodes of a cluster. Their keys are saved
// like all others, so a file has to say that nobody may see them yet.
type SlotImports interface {
	// Unfinished returns the imports under way. The caller has entered all shards.
	Unfinished() []rdb.SlotImport
	// Loaded tells those of a data set that has replaced the old one. It does not block.
	Loaded(imports []rdb.SlotImport)
}

// appendSlotImports appends the commands that stand for imports in an AOF.
func appendSlotImports(dst []byte, imports []rdb.SlotImport) []byte {
	for _, im := range imports {
		job := migration.Job{Name: im.Name, Ranges: im.Ranges}
		dst = resp.AppendCommand(dst, job.Establish()...)
	}
	return dst
}

// noImports is the SlotImports of a server outside of a cluster.
type noImports struct{}

func (noImports) Unfinished() []rdb.SlotImport { return nil }
func (noImports) Loaded([]rdb.SlotImport)      {}
