package metrics

import (
	"strings"
	"testing"
)

func TestTier(t *testing.T) {
	const info = "# Tier\r\ntier_state:full\r\ntier_live_bytes:7\r\ntier_read_p99_usec:250\r\ntier_errors:3\r\n"
	text := string(Append(nil, &Report{Info: info, Setting: func(string) string { return "" }}))
	for _, lines := range []string{
		`sigrun_tier_state{state="ok"} 0` + "\n" + `sigrun_tier_state{state="full"} 1`,
		"gauge\nsigrun_tier_live_bytes 7",
		"gauge\nsigrun_tier_read_p99_seconds 0.00025",
		"counter\nsigrun_tier_errors_total 3",
	} {
		if !strings.Contains(text, lines+"\n") {
			t.Errorf("the text lacks %q", lines)
		}
	}
}
