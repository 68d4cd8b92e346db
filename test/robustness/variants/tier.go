package variants

// NoTierChecksum lets the tier return whatever its disk has returned, as long as the header looks right.
var NoTierChecksum = []Edit{{
	File: "internal/storage/tier/entry.go",
	Old:  " && binary.LittleEndian.Uint32(b) == crc32.Update(generation, castagnoli, b[4:end])",
}}

// NoRetainForSnapshots lets a cold value die although a snapshot has yet to read it.
var NoRetainForSnapshots = []Edit{
	{File: "internal/storage/value/cold.go", Old: "coldValuesOf(o.Heap).Store.Retain(o.Handle())"},
	{File: "internal/storage/value/cold.go", Old: "coldValuesOf(o.Heap).Store.Release(o.Handle())"},
}

// BlindOffload replaces a value by its stub although it has changed while its old bytes were being written.
var BlindOffload = []Edit{{
	File: "internal/storage/keyspace/offload.go",
	Old:  " && l.object().IsStoredAs(x.stored[i], &x.scratch)",
}}
