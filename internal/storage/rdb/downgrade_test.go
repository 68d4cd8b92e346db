package rdb

import (
	"bytes"
	"io"
	"runtime"
	"testing"

	"sigrun/internal/testkit"
)

func TestKeptVersion(t *testing.T) {
	for _, c := range []struct{ version, recorded, want int }{
		{8, 0, 0}, {10, 0, 10}, {17, 0, 14}, {80, 0, 80}, {81, 0, 81}, {80, 10, 10}, {80, 50, 80}, {12, 10, 12},
	} {
		var file bytes.Buffer
		w, _ := NewWriter(&file, Header{Version: c.version, KeptVersion: c.recorded}, true)
		testkit.NoError(t, w.Finish())
		if stats, err := Load(&file, LoadOptions{}, Discard{}); err != nil || stats.KeptVersion != c.want {
			t.Errorf("%+v: got %d, %v", c, stats.KeptVersion, err)
		}
	}
}

func TestConvertDoesNotCopyHashWithExpiringFields(t *testing.T) {
	const fields = 20_000
	file := AppendKey(AppendHeader(nil, Header{Version: Version}), NoMeta, TypeHashFieldExpiry, []byte("h"), nil)
	file = AppendLen(file, fields)
	for i := range int64(fields) {
		file = AppendMillis(AppendString(AppendIntString(file, i), make([]byte, 500), nil), 1+i)
	}
	file = append(append(file, OpEOF), make([]byte, checksumLen)...)

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	testkit.NoError(t, Convert(io.Discard, bytes.NewReader(file), VersionRedis74))
	runtime.ReadMemStats(&after)
	if used := after.TotalAlloc - before.TotalAlloc; used > uint64(len(file)/4) {
		t.Errorf("allocated %d bytes for a file of %d", used, len(file))
	}
}
