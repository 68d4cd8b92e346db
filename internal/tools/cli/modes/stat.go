package modes

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/cli/session"
)

// rowsPerHeading is how often an endless table repeats its heading.
const rowsPerHeading = 20

// Stat prints a line about the server's data and load for each interval.
func Stat(s *session.Session, _ Options) error {
	var before int64
	for row := 0; ; row++ {
		r, err := askUntilAnswered(s, "INFO")
		if err != nil {
			return err
		}
		if r.Err != nil {
			return fmt.Errorf("ERROR: %w", r.Err)
		}
		if row%rowsPerHeading == 0 {
			s.Printf("------- data ------ --------------------- load -------------------- - child -\n" +
				"keys       mem      clients blocked requests            connections          \n")
		}
		info := client.ParseInfo(r.Text)
		requests := info.Int("total_commands_processed")
		growth := requests - cmp.Or(before, requests)
		s.Printf("%-11d%-8s %-8d%-8d%-19s %-12d%s\n",
			info.Keys(), byteSize(info.Int("used_memory")),
			info.Int("connected_clients"), info.Int("blocked_clients"),
			fmt.Sprintf("%d (+%d)", requests, growth),
			info.Int("total_connections_received"), activity(info))
		before = requests
		clock.Sleep(cmp.Or(s.Interval, time.Second))
	}
}

// byteSize formats n in the largest binary unit that it reaches.
func byteSize(n int64) string {
	text := fmt.Sprintf("%dB", n)
	for i, letter := range "KMGT" {
		if unit := int64(1024) << (10 * i); n >= unit {
			text = fmt.Sprintf("%.2f%c", ratio(n, unit), letter)
		}
	}
	return text
}

// activity names the background jobs that are running.
func activity(info client.Info) string {
	var running []string
	for _, job := range []struct{ field, name string }{
		{"rdb_bgsave_in_progress", "SAVE"}, {"aof_rewrite_in_progress", "AOF"}, {"loading", "LOAD"},
	} {
		if info.Int(job.field) != 0 {
			running = append(running, job.name)
		}
	}
	return strings.Join(running, "+")
}
