package modules

import (
	"math"
	"testing"

	"sigrun/internal/storage/rdb"
	"sigrun/internal/testkit"
)

// modulePayload returns an argument of RESTORE with parts that are ints, floats or strings.
func modulePayload(name string, version int, parts ...any) string {
	w := rdb.BeginModule([]byte{rdb.TypeModule2}, rdb.NewModuleID(name, version), nil)
	for _, part := range parts {
		switch part := part.(type) {
		case int:
			w.Int(int64(part))
		case float64:
			w.Double(part)
		case string:
			w.String([]byte(part))
		}
	}
	return string(rdb.AppendDumpFooter(w.End(), 0))
}

// A value that RESTORE accepts must never make the next snapshot unreadable.
func TestForgedValuesLoadAgain(t *testing.T) {
	const heavy = float64(1 << 62)
	for name, forged := range map[string]struct{ module, payload, use string }{
		"old series with huge chunks": {
			"timeseries",
			modulePayload("TSDB-TYPE", 0, "k", 0, math.MaxInt32/16, 0, 0, 0),
			"TS.ADD k 1 1",
		},
		"digest with too low a total": {
			"bloom",
			modulePayload("TDIS-TYPE", 0, 100.0, 1.0, 2.0, 610, 2, 0, 0, heavy, 0.0, 1.0, 2.0, heavy, 1e9),
			"TDIGEST.MERGE m 1 k",
		},
	} {
		t.Run(name, func(t *testing.T) {
			testkit.NeedModule(t, forged.module)
			c := testkit.StartSigrun(t).Dial(t)
			c.MustDo("RESTORE", "k", "0", forged.payload)
			converse(t, c, forged.use+"; DEBUG RELOAD")
		})
	}
}
