package replication

import (
	"fmt"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func setKilobyte(i int) []string {
	return []string{"SET", fmt.Sprint("key:", i), strings.Repeat("v", 1000)}
}

func TestUncompressedBytesPredictAReplica(t *testing.T) {
	for name, test := range map[string]struct {
		setting string
		writes  int
		command func(i int) []string
	}{
		"compressed": {"value-compression yes", 6000, setKilobyte},
		"cold":       {"debug-tier-always yes", 6000, setKilobyte},
		"tiny": {"value-compression no", 100_000, func(i int) []string {
			return []string{"SET", fmt.Sprint("key:", i), fmt.Sprint("v", i)}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			testkit.Slow(t)
			f := harness.StartFleet(t, harness.Sigrun.With(test.setting, "value-compression-idle-seconds 0"),
				harness.Valkey.With("repl-backlog-size 16kb"))
			replica, c := f.Replicas[0], f.Primary.Dial()
			used, estimate := replica.Number("used_memory"), f.Primary.Number("sigrun_uncompressed_bytes")
			for first := 0; first < test.writes; first += 500 {
				var batch [][]string
				for i := range 500 {
					batch = append(batch, test.command(first+i))
				}
				c.Pipeline(batch...)
			}
			f.Converge()
			used, estimate = replica.Number("used_memory")-used, f.Primary.Number("sigrun_uncompressed_bytes")-estimate
			if share := float64(used) / float64(estimate); share < 0.75 || share > 1.05 {
				t.Errorf("the replica needs %.2f of the estimate, want 0.75 to 1.05", share)
			}
		})
	}
}
