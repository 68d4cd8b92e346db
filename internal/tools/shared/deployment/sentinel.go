package deployment

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strings"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/remote"
)

// SentinelPasswords is where Seed.SentinelPassword comes from.
var SentinelPasswords = client.PasswordSource{Role: "Sentinel", RoleOnly: true}

// howToName returns the end of a message that asks for one of the primaries in a Sentinel's INFO.
func (seed Seed) howToName(info client.Info) string {
	var options []string
	for primary := range info.Numbered("master") {
		options = append(options, seed.SentinelOption+" "+primary["name"])
	}
	if seed.SentinelOption == "" || options == nil {
		return ""
	}
	return "; name its primary with " + strings.Join(options, " or ")
}

// AtSentinel returns a connection to a Sentinel of the deployment, which has a password of its own.
func (seed Seed) AtSentinel(sentinel client.Endpoint) *remote.Conn {
	sentinel = sentinel.As("", seed.SentinelPassword)
	sentinel.PasswordHint = SentinelPasswords.Hint()
	return seed.To(sentinel)
}

// askSentinel notes the other Sentinels and the replicas, and returns the primary. Those get the passwords that the
// Sentinel itself sends them.
func (d *Deployment) askSentinel(ctx context.Context, sentinel client.Endpoint) (client.Endpoint, error) {
	conn := d.seed.AtSentinel(sentinel)
	defer conn.Close()
	name := d.seed.Sentinel
	replies, err := conn.Pipeline(ctx,
		remote.Command{"SENTINEL", "GET-MASTER-ADDR-BY-NAME", name},
		remote.Command{"SENTINEL", "REPLICAS", name},
		remote.Command{"SENTINEL", "SENTINELS", name},
	)
	if err != nil {
		return client.Endpoint{}, fmt.Errorf("cannot ask the Sentinel for %q: %w", name, err)
	}
	primary, replicas, sentinels := replies[0], replies[1], replies[2]
	switch err := cmp.Or(primary.Err, replicas.Err, sentinels.Err); {
	case primary.Nil:
		info, _ := conn.Info(ctx, "sentinel") // the names are only a hint
		advice := d.seed.howToName(info)
		return client.Endpoint{}, fmt.Errorf("the Sentinel %s monitors no primary %q%s", conn.Addr, name, advice)
	case err != nil && conn.Mode != "sentinel":
		return client.Endpoint{}, fmt.Errorf("%s is not a Sentinel: %w", conn.Addr, err)
	case err != nil:
		return client.Endpoint{}, fmt.Errorf("cannot ask the Sentinel for %q: %w", name, err)
	}
	primaryAddr := net.JoinHostPort(primary.At(0).Text, primary.At(1).Text)
	for _, addr := range reachable(replicas) {
		if addr != primaryAddr { // during a failover, the new primary is still listed
			d.Standbys = append(d.Standbys, d.seed.At(addr))
		}
	}
	d.others = reachable(sentinels)
	return d.seed.At(primaryAddr), nil
}

// reachable returns the addresses in a Sentinel's list, without those that it cannot reach. A tool that reads the
// replication stream is listed with the port 0.
func reachable(instances client.Reply) (addrs []string) {
	for _, instance := range instances.Elems {
		port := instance.Field("port").Text
		if port != "0" && !strings.Contains(instance.Field("flags").Text, "s_down") {
			addrs = append(addrs, net.JoinHostPort(instance.Field("ip").Text, port))
		}
	}
	return addrs
}
