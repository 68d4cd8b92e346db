package reshard

import (
	"fmt"
	"strings"

	"sigrun/internal/net/client"
)

// announce prints a line, unless an earlier round has.
func (r *run) announce(line string) {
	if !r.announced[line] {
		r.announced[line] = true
		r.Out.Say("%s", line)
	}
}

// progress says how far the moves are, and what holds them up.
func progress(list *client.ShardList) string {
	parts := []string{fmt.Sprintf("%d slots to move", list.SlotsToMove)}
	if list.PausedMs > 0 {
		parts = append(parts, "a backup or QUORUM SHARD PAUSE has paused the moves for now")
	}
	if list.LastError != "" {
		parts = append(parts, "the last move will be repeated, because "+list.LastError)
	}
	for _, s := range list.Shards {
		switch {
		case s.Problem != "":
			parts = append(parts, fmt.Sprintf("shard %d is %s: %s", s.ID, s.State, s.Problem))
		case isUnsettled(s):
			parts = append(parts, fmt.Sprintf("shard %d is %s", s.ID, s.State))
		}
	}
	return strings.Join(parts, "; ")
}

func slotCounts(list *client.ShardList) string {
	var parts []string
	for _, s := range list.Shards {
		parts = append(parts, fmt.Sprintf("shard %d has %d slots", s.ID, s.Slots))
	}
	return strings.Join(parts, ", ")
}
