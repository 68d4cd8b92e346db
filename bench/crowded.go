package main

import (
	"os/exec"

	"sigrun/bench/host"
	"sigrun/internal/testkit"
)

const (
	crowdedKeys  = 300_000
	crowdedSaves = 5
)

// crowdedSave is the median time of BGSAVE while two other processes want the server's cores.
// They are children of this process, like the server, and so in its scheduling group.
func crowdedSave(r *rig) outcome {
	return r.each(1, nil, func(_ int, s *server) float64 {
		fillKeys(s, "key:############", value64, r.scaled(crowdedKeys))
		for range 2 {
			busy := exec.Command("sh", "-c", "while :; do :; done")
			testkit.DieWithUs(busy)
			must(host.StartPinned(busy, r.cores.server))
			defer func() {
				_ = busy.Process.Kill()
				_ = busy.Wait()
			}()
		}
		var seconds []float64
		for range crowdedSaves {
			took, _ := bgsave.alone(s)
			seconds = append(seconds, took)
		}
		return median(seconds)
	})
}
