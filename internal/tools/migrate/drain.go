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

// drain closes the connections of the source's clients, for at most Options.Drain. It only warns about failures.
func (j *job) drain(ctx context.Context) {
	if j.options.Drain == 0 || !j.options.Selection.IsAll() { // other applications still use the source
		return
	}
	d := &drainer{job: j, announced: map[string]bool{}}
	for _, endpoint := range j.source.endpoints() {
		conn := j.source.To(endpoint)
		defer conn.Close()
		d.servers = append(d.servers, conn)
	}
	d.run(ctx)
}

// drainer is the state of one drain.
type drainer struct {
	*job
	servers   []*remote.Conn  // those that have not failed
	announced map[string]bool // by describeClient
}

func (d *drainer) run(ctx context.Context) {
	deadline := clock.Real.Mono().Add(d.options.Drain)
	roundsLeft := 1 // without any client, one round is enough
	var lastSeen string
	for {
		counts := d.closeAll(ctx)
		if len(d.servers) == 0 {
			return
		}
		if len(counts) > 0 {
			d.announce(counts)
			lastSeen = describeClients(counts)
			roundsLeft = quietRounds
		} else {
			roundsLeft--
		}

		if roundsLeft == 0 {
			d.say(Draining, "No client is connected to %s.", listSome(addrsOf(d.servers)))
			return
		}
		if clock.Real.Mono() > deadline || !clock.SleepContext(ctx, drainPeriod) {
			d.say(Draining, "warning: The source was last used by %s. When they are set up for the target, "+
				"run this command again to close their connections.", lastSeen)
			return
		}
	}
}

// closeAll runs closeClients on each server, and returns the counts. It gives up on a server that fails.
func (d *drainer) closeAll(ctx context.Context) map[string]int {
	counts := map[string]int{}
	var working []*remote.Conn
	for _, server := range d.servers {
		switch err := closeClients(ctx, server, counts); {
		case err == nil:
			working = append(working, server)
		case ctx.Err() == nil:
			d.say(Draining, "warning: Cannot close the connections to %s: %v", server.Addr, err)
		}
	}
	d.servers = working
	return counts
}

// announce names the clients that have not been seen before.
func (d *drainer) announce(counts map[string]int) {
	newcomers := map[string]int{}
	for who, count := range counts {
		if !d.announced[who] {
			d.announced[who] = true
			newcomers[who] = count
		}
	}
	if len(newcomers) > 0 {
		d.say(Draining, "Closing the connections of %s.", describeClients(newcomers))
	}
}

// closeClients closes the connections of applications to a server, and counts them by describeClient.
func closeClients(ctx context.Context, server *remote.Conn, counts map[string]int) error {
	clients, err := server.Clients(ctx)
	if err != nil {
		return err
	}
	var kills []remote.Command
	for _, fields := range clients {
		if isApplication(fields) {
			counts[describeClient(fields)]++
			kills = append(kills, remote.Command{"CLIENT", "KILL", "ID", fields["id"]})
		}
	}
	_, err = server.DoAll(ctx, kills...)
	return err
}

// describeClients lists the counts of closeClients.
func describeClients(counts map[string]int) string {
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

func addrsOf(conns []*remote.Conn) (addrs []string) {
	for _, conn := range conns {
		addrs = append(addrs, conn.Addr)
	}
	return addrs
}
