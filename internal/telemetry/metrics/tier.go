package metrics

import "strings"

var tierStates = []string{"ok", "full", "keys-fill-memory", "failing"}

// tierCounters are the fields of INFO tier that only grow.
var tierCounters = map[string]bool{
	"tier_reads": true, "tier_sync_reads": true, "tier_written_bytes": true, "tier_cleaned_bytes": true,
	"tier_offloaded_values": true, "tier_recalled_values": true, "tier_errors": true,
}

// tier adds the metrics for a field of INFO tier.
func (p *page) tier(name, value string) {
	text := "From the field " + name + " of INFO tier."
	switch stem, isTime := strings.CutSuffix(name, "_usec"); {
	case name == "tier_state":
		p.states("sigrun_tier_state", tierStates, value)
	case tierCounters[name]:
		p.described("sigrun_"+name+"_total", text, counter, number(value))
	case isTime:
		p.described("sigrun_"+stem+"_seconds", text, gauge, number(value)/1e6)
	default:
		p.described("sigrun_"+name, text, gauge, number(value))
	}
}
