package quorum

import (
	"io"
	"net"
	"slices"
	"strconv"
	"testing"

	"github.com/redis/go-redis/v9"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// mode is how a client library finds the leader.
type mode string

const (
	plainMode    mode = "plain"
	sentinelMode mode = "sentinel"
	clusterMode  mode = "cluster"
)

// library connects a client, and returns a function that adds a member to a set and returns the set's size. A library
// may repeat that without harm.
type library func(t *testing.T, m mode, addrs []string) (add func(member string) (size int64, err error))

func TestGoRedis(t *testing.T) { checkLibrary(t, goRedis) }

func goRedis(t *testing.T, m mode, addrs []string) func(string) (int64, error) {
	var c redis.UniversalClient
	switch m {
	case plainMode:
		c = redis.NewClient(&redis.Options{Addr: addrs[0]})
	case sentinelMode:
		c = redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "mymaster", SentinelAddrs: addrs})
	case clusterMode:
		c = redis.NewClusterClient(&redis.ClusterOptions{Addrs: addrs})
	}
	t.Cleanup(func() { _ = c.Close() })
	return func(member string) (int64, error) {
		if err := c.SAdd(t.Context(), "set", member).Err(); err != nil {
			if cluster, ok := c.(*redis.ClusterClient); ok { // go-redis rarely reloads its slot map
				cluster.ReloadState(t.Context())
			}
			return 0, err
		}
		return c.SCard(t.Context(), "set").Result()
	}
}

// checkLibrary has one client of each mode write across a handover and the death of a leader.
func checkLibrary(t *testing.T, connect library) {
	t.Parallel()
	for name, c := range map[string]struct {
		settings []string
		modes    []mode
	}{
		"standalone": {nil, []mode{plainMode, sentinelMode}},
		"clustered":  {[]string{"cluster-enabled yes"}, []mode{clusterMode}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			k := harness.Sigrun.With(c.settings...)
			g := harness.StartGroup(t, k, k, k)
			var clients []func(string) (int64, error)
			for _, m := range c.modes {
				for _, addrs := range entrances(t, g, m) {
					clients = append(clients, connect(t, m, addrs))
				}
			}
			writeAcrossLeaders(t, g, clients)
		})
	}
}

// entrances returns the lists of addresses that a user may give to a library.
func entrances(t *testing.T, g *harness.Group, m mode) [][]string {
	var public, local []string
	for _, member := range g.Members {
		public, local = append(public, member.Public.Addr), append(local, member.Addr)
	}
	balanced := []string{startBalancer(t, public)}
	if m == plainMode {
		return [][]string{public[2:], balanced} // the last member never dies
	}
	return [][]string{public, local, balanced}
}

func writeAcrossLeaders(t *testing.T, g *harness.Group, clients []func(string) (int64, error)) {
	written := int64(0)
	writeWithAll := func() {
		for i, add := range clients {
			written++
			var size int64
			harness.Await(t, "a write of client "+strconv.Itoa(i), func() (done bool) {
				var err error
				size, err = add(strconv.FormatInt(written, 10))
				return err == nil
			})
			if size != written {
				t.Fatalf("client %d sees %d members instead of %d", i, size, written)
			}
		}
	}
	writeWithAll()
	successor := g.Members[1]
	g.Leader().AwaitReply("FAILOVER TO "+successor.HostPort(), "+OK")
	successor.AwaitField("role", "master")
	writeWithAll()
	successor.Kill()
	writeWithAll()
	g.Converge()
}

// startBalancer returns the address of a TCP load balancer. It takes the servers in turn, and skips those that refuse.
func startBalancer(t *testing.T, servers []string) string {
	listener, err := net.Listen("tcp", net.JoinHostPort(harness.Host, harness.FreePort(t)))
	testkit.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			servers = slices.Concat(servers[1:], servers[:1])
			go relayToFirst(client, servers)
		}
	}()
	return listener.Addr().String()
}

func relayToFirst(client net.Conn, servers []string) {
	defer client.Close()
	for _, addr := range servers {
		server, err := net.Dial("tcp", addr)
		if err != nil {
			continue
		}
		go func() {
			_, _ = io.Copy(server, client) // either way, the connection is over
			_ = server.Close()
		}()
		_, _ = io.Copy(client, server)
		return
	}
}
