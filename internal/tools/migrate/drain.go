package migrate

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/remote"
)

// A client keeps its connection when a name in DNS or a load balancer changes, and most clients also keep it when their
// writes fail. So the last step closes the connections to the source until its clients stay away.

const (
	drainPeriod = 2 * time.Second // the time between two rounds of closing
	quietRounds = 3               // how many rounds in a row must find no client
)

// drain closes the connections of the source's clients, for at most Options.Drain. It only warns about failures: a
// client that stays either cannot write, or is found by the writerWatch.
func (j *job) drain(ctx context.Context) {
	if !j.takesWholeSource() { // other applications still use the source
		return
	}
	deadline := clock.Real.Mono().Add(j.options.Drain)
	servers := j.source.endpoints()
	roundsLeft := 1 // without any client, one round is enough
	var lastSeen string
	for {
		var closed []client.Info
		servers = slices.DeleteFunc(servers, func(at client.Endpoint) (hasFailed bool) {
			conn := j.source.To(at)
			defer conn.Close()
			killed, err := conn.KillClients(ctx, isApplication)
			closed = append(closed, killed...)
			if err != nil && ctx.Err() == nil {
				j.out(Draining).Warn("Cannot close the connections to %s: %v", at.Addr, err)
			}
			return err != nil
		})
		roundsLeft--
		if len(closed) > 0 {
			roundsLeft = quietRounds
			if seen := describeClients(closed); seen != lastSeen {
				lastSeen = seen
				j.say(Draining, "Closing the connections of %s.", seen)
			}
		}

		switch {
		case len(servers) == 0:
			return
		case roundsLeft == 0:
			j.say(Draining, "No client is connected to %s at the moment.", listAddrs(servers))
			return
		case clock.Real.Mono() > deadline || !clock.SleepContext(ctx, drainPeriod):
			j.out(Draining).Warn("The source was last used by %s. When they are set up for the target, "+
				"run this command again to close their connections.", lastSeen)
			return
		}
	}
}

// describeClients lists how many connections each client has.
func describeClients(connections []client.Info) string {
	counts := map[string]int{}
	for _, fields := range connections {
		counts[describeClient(fields)]++
	}
	var descriptions []string
	for _, who := range slices.Sorted(maps.Keys(counts)) {
		descriptions = append(descriptions, fmt.Sprintf("%s (%d)", who, counts[who]))
	}
	return listSome(descriptions)
}

// isApplication is false for replication links, slot migrations, Sentinels, members and Sigrun's own tools.
func isApplication(fields client.Info) bool {
	isLink := strings.ContainsAny(fields["flags"], "MSEi") && !strings.Contains(fields["flags"], "O") // O is MONITOR
	isTool := strings.HasPrefix(fields["name"], "sentinel-") || strings.HasPrefix(fields["name"], remote.ToolPrefix)
	isMember := fields["user"] == "(superuser)" // another member of a group
	return !isLink && !isTool && !isMember
}

// describeClient returns a client's host, and what it says about itself.
func describeClient(fields client.Info) string {
	text, _, _ := net.SplitHostPort(fields["addr"])
	if strings.Contains(fields["flags"], "U") {
		text = "a Unix socket"
	}
	for _, name := range []string{"user", "name", "lib-name"} {
		if value := fields[name]; value != "" && value != "default" {
			text += fmt.Sprintf(" %s=%.40s", name, value)
		}
	}
	return text
}

// listSome joins the first items with commas, and counts the rest.
func listSome(items []string) string {
	const shown = 10
	if len(items) <= shown {
		return strings.Join(items, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(items[:shown], ", "), len(items)-shown)
}

func listAddrs(servers []client.Endpoint) string {
	var addrs []string
	for _, at := range servers {
		addrs = append(addrs, at.Addr)
	}
	return listSome(addrs)
}
