package smoke

import (
	"path/filepath"
	"testing"

	"sigrun/internal/datatype/array/arraycmd"
	"sigrun/internal/datatype/bitmap/bitmapcmd"
	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/datatype/geo/geocmd"
	"sigrun/internal/datatype/hash/hashcmd"
	"sigrun/internal/datatype/hll/hllcmd"
	"sigrun/internal/datatype/keycmd"
	"sigrun/internal/datatype/list/listcmd"
	"sigrun/internal/datatype/pathhash/pathhashcmd"
	"sigrun/internal/datatype/set/setcmd"
	"sigrun/internal/datatype/stream/streamcmd"
	"sigrun/internal/datatype/stringcmd"
	"sigrun/internal/datatype/zset/zsetcmd"
	"sigrun/internal/storage/value"
	"sigrun/internal/testkit/scripttest"
)

// These tests play the scripts of the core's command packages, which costs far less than building the tests of each.
// The modules compare replies by rules of their own, so `make test` runs their packages.

func TestDataTypeScripts(t *testing.T) {
	t.Parallel()
	for _, packages := range []string{"*cmd", "*/*cmd"} {
		cmdtest.Scripts(t, filepath.Join("../../internal/datatype", packages, "testdata"), newRig)
	}
}

func TestServerScripts(t *testing.T) {
	t.Parallel()
	for _, packages := range []string{"admin/*cmd", "cluster/*cmd", "script"} {
		scripttest.Run(t, filepath.Join("../../internal", packages, "testdata/*.txt"))
	}
}

// newRig has the commands of all data types, and the limits that their scripts were recorded with.
func newRig(t testing.TB) *cmdtest.Rig {
	r := cmdtest.New(t,
		arraycmd.Handlers(), bitmapcmd.Handlers(), geocmd.Handlers(), hashcmd.Handlers(), hllcmd.Handlers(),
		keycmd.Handlers(), listcmd.Handlers(), pathhashcmd.Handlers(), setcmd.Handlers(), streamcmd.Handlers(),
		stringcmd.Handlers(), zsetcmd.Handlers())
	r.Ctx.Settings.Limits = &value.Limits{
		HashEntries: 512, HashValue: 64, ListSize: -2, SetInts: 512, SetEntries: 128, SetValue: 64,
		ZSetEntries: 128, ZSetValue: 64, HLLSparse: 3000, StreamBytes: 4096, StreamNodes: 3,
	}
	return r
}
