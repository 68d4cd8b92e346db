package metrics

import (
	"slices"
	"strings"
)

// Watched is a primary as a Sentinel sees it. Each instance is a list of names and values in turn,
// as in the replies to SENTINEL PRIMARY, REPLICAS and SENTINELS.
type Watched struct {
	Primary         []string
	Replicas, Peers [][]string
	Quorum          string // the reply to SENTINEL CKQUORUM
	HasQuorum       bool   // Quorum is not an error message
}

var (
	sentinelGauges = []string{"sentinel_masters", "sentinel_tilt", "sentinel_running_scripts",
		"sentinel_scripts_queue_length", "sentinel_simulate_failure_flags"}

	// watchedFields are the numbers in the reply to SENTINEL PRIMARY.
	watchedFields = []struct {
		metric, field string
		divisor       float64
	}{
		{"setting_ckquorum", "quorum", 1},
		{"setting_failover_timeout", "failover-timeout", 1},
		{"setting_parallel_syncs", "parallel-syncs", 1},
		{"setting_down_after_milliseconds", "down-after-milliseconds", 1},
		{"config_epoch", "config-epoch", 1},
		{"last_ok_ping_reply_seconds", "last-ok-ping-reply", 1e3},
	}
)

// sentinel adds the metrics for a field of INFO sentinel.
func (p *page) sentinel(name, value string) {
	if slices.Contains(sentinelGauges, name) {
		p.described("redis_"+name, "From the field "+name+" of INFO.", gauge, number(value))
	}
	if !strings.HasPrefix(name, "master") {
		return
	}
	who := []string{"master_name", part(value, "name"), "master_address", part(value, "address")}
	status := part(value, "status")
	p.ofWatched("status", "1 unless the primary is down.", oneIf(status == "ok"), append(who, "master_status", status))
	p.ofWatched("slaves", "Known replicas.", number(part(value, "slaves")), who)
	p.ofWatched("sentinels", "Known Sentinels, with this one.", number(part(value, "sentinels")), who)
}

// watched adds the metrics of a monitored primary that INFO sentinel does not provide.
func (p *page) watched(w Watched) {
	name := fieldOf(w.Primary, "name")
	who := []string{"master_name", name, "master_address", fieldOf(w.Primary, "ip") + ":" + fieldOf(w.Primary, "port")}
	p.ofWatched("ckquorum_status", "1 if enough Sentinels are up for a failover.", oneIf(w.HasQuorum),
		[]string{"master_name", name, "message", w.Quorum})
	for _, f := range watchedFields {
		value := number(fieldOf(w.Primary, f.field)) / f.divisor
		p.ofWatched(f.metric, "From the field "+f.field+" of SENTINEL PRIMARY.", value, who)
	}
	p.ofWatched("ok_sentinels", "Sentinels that are not down, including this one.", 1+countUp(w.Peers), who)
	p.ofWatched("ok_slaves", "Replicas that are not down.", countUp(w.Replicas), who)
}

func (p *page) ofWatched(metric, help string, value float64, labelPairs []string) {
	name := "redis_sentinel_master_" + metric
	p.add(name, gauge, labels(labelPairs...), value)
	p.byName[name].help = help
}

func fieldOf(instance []string, name string) string {
	for pair := range slices.Chunk(instance, 2) {
		if pair[0] == name {
			return pair[1]
		}
	}
	return ""
}

func countUp(instances [][]string) (n float64) {
	for _, instance := range instances {
		n += oneIf(!strings.Contains(fieldOf(instance, "flags"), "s_down"))
	}
	return n
}

func oneIf(holds bool) float64 {
	if holds {
		return 1
	}
	return 0
}
