package cells

import (
	"fmt"
	"os"
	"time"

	"sigrun/bench/rig"
	"sigrun/test/harness"
)

var sentinelCells = []Cell{
	{"sentinel-crash", "sentinel", "ms", low, Times(1), Times(0.5), crashTrial.run,
		"from the primary's death until three Sentinels name a new one that takes a write; down-after is 1 s"},
	{"sentinel-planned", "sentinel", "ms", low, Times(1), Times(0.5), plannedTrial.run,
		"the same from SENTINEL FAILOVER COORDINATED"},
}

const (
	sentinelCount   = 3
	sentinelTimeout = 45 * time.Second
	sentinelTries   = 5 // a stall of the machine can cause a failover of its own
)

const sentinelConfig = `sentinel monitor main %s 2
sentinel down-after-milliseconds main %d
sentinel failover-timeout main 5000`

var (
	crashTrial = sentinelTrial{time.Second, killPrimary}
	// The primary gets the default time to answer, because the handover pauses it.
	plannedTrial = sentinelTrial{30 * time.Second, orderFailover}
)

func killPrimary(primary *server, _ harness.Sentinel) { primary.Kill() }
func orderFailover(_ *server, s harness.Sentinel)     { s.Run("SENTINEL FAILOVER main COORDINATED") }

// sentinelTrial measures the milliseconds from a cause to the first write on the new primary. Each round has new
// servers and Sentinels, all of one kind.
type sentinelTrial struct {
	downAfter time.Duration
	cause     func(primary *server, s harness.Sentinel)
}

func (t sentinelTrial) run(r *rig.Rig) rig.Outcome {
	return rig.Sample(r.Rounds, func(who int) float64 {
		var took time.Duration
		var err error
		for range sentinelTries {
			if err = harness.Try(func() { took = t.round(r, who) }); err == nil {
				break
			}
			fmt.Fprintf(os.Stderr, "%s: this round does not count: %v\n", rig.ContenderNames[who], err)
		}
		harness.Must(err)
		return took.Seconds() * 1000
	}).Medians()
}

func (t sentinelTrial) round(r *rig.Rig, who int) time.Duration {
	f := rig.Trial{Replicas: 1, AllCores: true}.Start(r, who)
	primary, replica := f.Primary, f.Replicas[0]
	defer rig.Stop(primary)
	replica.Reconnects = true

	var sentinels []harness.Sentinel
	config := fmt.Sprintf(sentinelConfig, primary.HostPort(), t.downAfter.Milliseconds())
	for range sentinelCount {
		sentinels = append(sentinels, harness.StartSentinel(primary.T(), r.KindOnAll(who), config))
	}
	complete := fmt.Sprintf("status=ok,address=%s,slaves=1,sentinels=%d", primary.Addr, sentinelCount)
	for _, s := range sentinels {
		pollReply(s.Node, "INFO sentinel", complete)
		pollReply(s.Node, "SENTINEL REPLICAS main", "master-link-status\r\n$2\r\nok")
	}
	time.Sleep(time.Second / 2) // until they have connected to each other

	begin := time.Now()
	t.cause(primary, sentinels[0])
	for _, s := range sentinels {
		pollReply(s.Node, "SENTINEL GET-MASTER-ADDR-BY-NAME main", replica.Port)
	}
	pollReply(replica, "SET key value", "+OK")
	return time.Since(begin)
}

// pollReply repeats a command line until the reply contains want.
func pollReply(s *server, line, want string) {
	what := fmt.Sprintf("%q in the reply to %s", want, line)
	rig.PollUntil(rig.PollEvery, sentinelTimeout, what, func() bool { return s.Shows(line, want) })
}
