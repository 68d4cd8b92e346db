package offload

import (
	"cmp"
	"math"
	"testing"

	"sigrun/internal/telemetry/stats"
)

const (
	mb = 1 << 20

	healthy  = stats.TierOK
	full     = stats.TierFull
	keysFill = stats.TierKeysFillMemory
	failing  = stats.TierFailing
)

// inMB is measurements in megabytes. maxMemory defaults to 100, so that the high watermark is 90, 5 stay resident, and
// a batch is 1.
type inMB measurements

func (m inMB) bytes() measurements {
	m.maxMemory = cmp.Or(m.maxMemory, 100)
	for _, size := range []*int64{&m.maxMemory, &m.reserved, &m.used, &m.fixed, &m.diskFree} {
		*size *= mb
	}
	return measurements(m)
}

func TestNextAction(t *testing.T) {
	for name, c := range map[string]struct {
		given inMB
		want  action
	}{
		"at the watermark":          {inMB{used: 90, diskFree: 9, mayScan: true}, compact},
		"above the watermark":       {inMB{used: 91, diskFree: 1}, offloadBatch},
		"reservation":               {inMB{used: 71, reserved: 20, diskFree: 9}, offloadBatch},
		"huge limit":                {inMB{maxMemory: math.MaxInt64 / mb, used: 999, diskFree: 9}, compact},
		"few values, idle":          {inMB{used: 93, fixed: 88, diskFree: 9}, compact},
		"last values, few keys":     {inMB{used: 101, fixed: 99, keys: 6000, diskFree: 9}, offloadBatch},
		"last values, many keys":    {inMB{used: 101, fixed: 99, keys: mb, diskFree: 9}, compact},
		"few values, active":        {inMB{used: 93, fixed: 88, diskFree: 9, mayScan: true}, compactAndScan},
		"few values, enough memory": {inMB{used: 90, fixed: 88, diskFree: 9, mayScan: true}, compact},
		"keys exceed maxmemory":     {inMB{used: 126, fixed: 120, diskFree: 9}, offloadBatch},
		"full, idle":                {inMB{used: 99}, compact},
		"full, active":              {inMB{used: 99, mayScan: true}, compactAndScan},
		"full, enough memory":       {inMB{used: 50, mayScan: true}, compact},
		"overfull":                  {inMB{used: 88, diskFree: -1, mayScan: true}, recallBatch},
		"overfull, idle":            {inMB{used: 88, diskFree: -1}, compact},
		"overfull, no memory":       {inMB{used: 89, diskFree: -1, mayScan: true}, compact},
		"failed just now":           {inMB{used: 99, diskFree: 9, writeState: failing, backingOff: true}, backOff},
		"failed, retry due":         {inMB{used: 99, diskFree: 9, writeState: failing}, offloadBatch},
		"failed, no excess":         {inMB{diskFree: 9, writeState: failing}, probeDisk},
		"file was full":             {inMB{diskFree: 9, writeState: full}, probeDisk},
		"failed and overfull":       {inMB{diskFree: -1, writeState: failing, mayScan: true}, clearError},
	} {
		if got := c.given.bytes().nextAction(); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestPublishedDecisions(t *testing.T) {
	type decisions struct {
		state                   stats.TierState
		available, recallBudget int64
		bypassMemory            bool
	}
	for name, c := range map[string]struct {
		given inMB
		want  decisions
	}{
		"enough memory":       {inMB{used: 88, diskFree: 2}, decisions{healthy, 2 * mb, 7 * mb, false}},
		"near the watermark":  {inMB{used: 89, diskFree: 2}, decisions{healthy, 2 * mb, 6.5 * mb, true}},
		"a batch too much":    {inMB{used: 101, diskFree: 2}, decisions{healthy, 2 * mb, mb, true}},
		"far too much":        {inMB{used: 102, diskFree: 2}, decisions{healthy, 2 * mb, 0, true}},
		"nearly full":         {inMB{used: 100, diskFree: 1}, decisions{full, mb, mb, false}},
		"full":                {inMB{used: 100}, decisions{full, 0, mb, false}},
		"overfull":            {inMB{used: 100, diskFree: -1}, decisions{full, 0, 0, false}},
		"values can make way": {inMB{used: 100, fixed: 90, diskFree: 9}, decisions{keysFill, 9 * mb, mb, true}},
		"keys fill memory":    {inMB{used: 100, fixed: 96, keys: mb, diskFree: 9}, decisions{keysFill, 0, mb, true}},
		"file is full":        {inMB{used: 90, diskFree: 9, writeState: full}, decisions{full, 0, 6 * mb, false}},
		"disk fails":          {inMB{used: 90, diskFree: 9, writeState: failing}, decisions{failing, 0, 0, false}},
	} {
		m := c.given.bytes()
		got := decisions{m.state(), m.available(), m.recallBudget(), m.bypassMemory()}
		if got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestSparedBytes(t *testing.T) {
	for name, c := range map[string]struct {
		given inMB
		want  int64
	}{
		"a list fills memory":           {inMB{used: 101, fixed: 101, diskFree: 9}, 5 * mb},
		"values wait for disk space":    {inMB{used: 101, fixed: 10}, 0},
		"full, but no value is waiting": {inMB{used: 101, fixed: 101}, 5 * mb},
		"disk fails":                    {inMB{used: 101, fixed: 10, diskFree: 99, writeState: failing}, 5 * mb},
	} {
		if got := c.given.bytes().sparedBytes(); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestBatchSize(t *testing.T) {
	for maxMemory, want := range map[int64]int64{1: 64 << 10, 32 * mb: mb / 2, math.MaxInt64: mb} {
		if got := (measurements{maxMemory: maxMemory}).batchSize(); got != want {
			t.Errorf("maxmemory %d: got batches of %d bytes, want %d", maxMemory, got, want)
		}
	}
}
