package compress

import (
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/config"
	"sigrun/internal/storage/codec"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/testkit"
)

// oneAudience gives all values the same audience.
type oneAudience struct{ codec.Audience }

func (a *oneAudience) Of(int, []byte, string) codec.Audience { return a.Audience }

func (*oneAudience) Differ() bool { return true }

// Without their dictionary these values grow, so the memory saved cannot be what pays for the work.
func TestForeignFramesGetTheFullShareOfACore(t *testing.T) {
	f := newFixture(t)
	c := newLoadCompressor(f)
	w := &worker{Compressor: c.Compressor}
	readers := &oneAudience{1}
	w.codec.Audiences = readers

	var values [][]byte
	for i := range 200 {
		text := testkit.Noise(1, 400) + strings.Repeat("-", 400) + testkit.Document(i)
		f.setText(keyspace.KeyOf([]byte(strconv.Itoa(i))), text)
		values = append(values, []byte(text))
	}
	if !w.codec.Train(readers.Audience, values) {
		t.Fatal("no dictionary was adopted")
	}
	f.expectStored("with the dictionary", allOnes, len(values))

	readers.Audience = 2
	share := w.opt.Config.Int(config.ValueCompressionCPU)
	for replaced := 0; replaced < len(values); {
		result := w.batch(c, compressOld)
		replaced += result.stored
		if got := w.percent(c, compressOld); result.stored > 0 && got != share {
			t.Fatalf("after %d values the worker may use %d%% of a core, want %d%%", replaced, got, share)
		}
	}

	for end := c.keys.Rounds() + 1000; w.percent(c, compressOld) != searchPercent; w.batch(c, compressOld) {
		if c.keys.Rounds() > end {
			t.Fatal("the worker keeps its share with nothing left to replace")
		}
	}
}
