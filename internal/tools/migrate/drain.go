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
	"sigrun/internal/tools/migrate/remote"
)

// A client keeps its connection when a name in DNS or a load balancer changes, and most clients also keep it when their
// writes fail. So the last step closes the connections to the source until its clients stay away.

const (
	drainPeriod = 2 * time.Second // the time between two rounds of closing
	quietRounds = 3               // how many rounds in a row must find no client
)

// drain closes the connections of the source's clients, for at most Options.Drain. It only warns about failures.
func (j *job) drain(ctx context.Context) {
	if j.options.Drain == 0 || !j.options.Selection.IsAll() { // other applications still use the source
		return
	}
	var conns []*remote.Conn
	for _, endpoint := range j.source.endpoints() {
		conn := j.source.connect(endpoint)
		defer conn.Close()
		conns = append(conns, conn)
	}

	deadline := clock.Real.Mono().Add(j.options.Drain)
	var shown string
	for quiet := quietRounds - 1; ; { // without any client, one round is enough
		clients, err := closeClients(ctx, conns)
		if err != nil {
			j.say(Draining, "warning: Cannot close the connections to the source: %v", err)
			return
		}
		quiet++
		if clients != "" {
			quiet = 0
		}
		if quiet == quietRounds {
			j.say(Draining, "No client is connected to the source.")
			return
		}
		if clients != "" && clients != shown {
			shown = clients
			j.say(Draining, "Closed the connections of %s.", clients)
		}
		if clock.Real.Mono() > deadline || !clock.SleepContext(ctx, drainPeriod) {
			j.say(Draining, "warning: The source was last used by %s. When they are set up for the target, "+
				"run this command again to close their connections.", shown)
			return
		}
	}
}

// closeClients closes the connections of applications to some servers. It describes them, or returns "" if there were
// none.
func closeClients(ctx context.Context, servers []*remote.Conn) (string, error) {
	counts := map[string]int{}
	for _, server := range servers {
		clients, err := server.Clients(ctx)
		if err != nil {
			return "", err
		}
		var kills []remote.Command
		for _, fields := range clients {
			if isApplication(fields) {
				counts[describeClient(fields)]++
				kills = append(kills, remote.Command{"CLIENT", "KILL", "ID", fields["id"]})
			}
		}
		if _, err := server.DoAll(ctx, kills...); err != nil {
			return "", err
		}
	}

	var descriptions []string
	for _, who := range slices.Sorted(maps.Keys(counts)) {
		descriptions = append(descriptions, fmt.Sprintf("%s (%d)", who, counts[who]))
	}
	return listSome(descriptions), nil
}

// isApplication is false for replication links, slot migrations, Sentinels and Sigrun's own tools.
func isApplication(fields client.Info) bool {
	isLink := strings.ContainsAny(fields["flags"], "MSEi") && !strings.Contains(fields["flags"], "O") // O is MONITOR
	isTool := strings.HasPrefix(fields["name"], "sentinel-") || strings.HasPrefix(fields["name"], remote.ToolPrefix)
	return !isLink && !isTool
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
