package main

import (
	"os/exec"
	"slices"
	"time"

	"sigrun/bench/host"
	"sigrun/internal/testkit"
)

const (
	crowdedKeys  = 300_000
	crowdedSaves = 5
)

// crowdedSave is the median time of BGSAVE while two other processes want the server's cores.
// They are children of this process, like the server, and so in its scheduling group.
func crowdedSave(r *rig) (outcome, error) {
	return r.each(1, nil, func(s *server) (float64, error) {
		if err := fillKeys(s, "key:############", value64, r.scaled(crowdedKeys)); err != nil {
			return 0, err
		}
		for range 2 {
			busy := exec.Command("sh", "-c", "while :; do :; done")
			testkit.DieWithUs(busy)
			if err := host.StartPinned(busy, r.makers[whose(s)].cores); err != nil {
				return 0, err
			}
			defer func() { _, _ = busy.Process.Kill(), busy.Wait() }()
		}
		var seconds []float64
		for range crowdedSaves {
			begin := time.Now()
			if _, err := s.control.do(bgsave.command); err != nil {
				return 0, err
			}
			if err := <-bgsave.watch(s, func() {}); err != nil {
				return 0, err
			}
			seconds = append(seconds, time.Since(begin).Seconds())
		}
		slices.Sort(seconds)
		return seconds[crowdedSaves/2], nil
	})
}
