package metrics

import (
	"strings"
	"time"
)

// Commits is a histogram of the times that a quorum group has taken to commit.
type Commits struct {
	Bounds  []time.Duration // ascending; nil without a group
	Buckets []uint64        // commits per bound; not cumulative
	Count   uint64          // all commits, including any above the last bound
	Sum     time.Duration
}

var quorumStates = []string{"ok", "forming", "degraded", "no-leader"}

// quorum adds the metrics for a field of INFO quorum.
func (p *page) quorum(name, value string) {
	switch v, isNumber := valueOf(value); {
	case name == "quorum_state":
		p.states("sigrun_quorum_state", quorumStates, value)
	case name == "quorum_leader":
		p.one("sigrun_quorum_has_leader", gauge, oneIf(value != ""))
	case strings.HasPrefix(name, "member"):
		p.quorumMember(value)
	case isNumber:
		p.described("sigrun_"+name, "From the field "+name+" of INFO quorum.", gauge, v)
	}
}

func (p *page) quorumMember(line string) {
	addr := part(line, "addr")
	facts := labels("addr", addr, "role", part(line, "role"), "version", part(line, "version"))
	p.add("sigrun_quorum_member_info", gauge, facts, 1)
	p.add("sigrun_quorum_member_lag_bytes", gauge, labels("addr", addr), number(part(line, "lag_bytes")))
	if millis := number(part(line, "last_seen_ms")); millis >= 0 {
		p.add("sigrun_quorum_member_last_seen_seconds", gauge, labels("addr", addr), millis/1e3)
	}
}

// shards adds the metrics for a field of INFO shards.
func (p *page) shards(name, value string) {
	id := strings.TrimPrefix(name, "shard")
	_, isShard := valueOf(id)
	switch v, isNumber := valueOf(value); {
	case isShard:
		facts := labels("shard", id, "state", part(value, "state"), "leader", part(value, "leader"))
		p.add("sigrun_shard_info", gauge, facts, 1)
		p.add("sigrun_shard_assigned_slots", gauge, labels("shard", id), number(part(value, "slots")))
	case isNumber:
		p.described("sigrun_"+name, "From the field "+name+" of INFO shards.", gauge, v)
	}
}

// group adds a quorum group's commit latency histogram and its problem gauges, whose INFO fields are not always
// present.
func (p *page) group(c Commits) {
	if c.Bounds == nil {
		return
	}
	p.one("sigrun_quorum_problem", gauge, oneIf(p.fields["quorum_problem"] != ""))
	if p.fields["shard_id"] != "" {
		p.one("sigrun_shard_problem", gauge, oneIf(p.fields["shard_problem"] != ""))
	}

	f, count := p.family("sigrun_quorum_commit_duration_seconds", histogram), uint64(0)
	for i, bound := range c.Bounds {
		count += c.Buckets[i]
		f.sample("_bucket", labels("le", formatFloat(bound.Seconds())), float64(count))
	}
	f.sample("_bucket", labels("le", "+Inf"), float64(c.Count))
	f.totals(nil, c.Sum.Seconds(), float64(c.Count))
}
