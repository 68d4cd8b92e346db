//go:build clients

package clients

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"text/tabwriter"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// programs by the name of the library.
var programs = map[string]program{
	"redis-py":   python("redis_py.py"),
	"ioredis":    javaScript("ioredis.js"),
	"node-redis": javaScript("node_redis.js"),
	"Jedis":      java("JedisChecks.java"),
}

// servers are the columns of the table.
var servers = []struct {
	name  string
	start func(t testing.TB, args ...string) *testkit.Server
}{{"peer", testkit.StartPeer}, {"sigrun", testkit.StartSigrun}}

// moduleServers have the commands of modules.
var moduleServers = map[string]func(testing.TB, ...string) *testkit.Server{
	"peer":   testkit.StartModulePeer,
	"sigrun": testkit.StartSigrun,
}

// libraries are the lines of the table.
var libraries = slices.Concat(slices.Sorted(maps.Keys(workers)), slices.Sorted(maps.Keys(programs)))

// figure is the place of one verdict in the table.
type figure struct {
	library  string
	protocol int
	server   string
}

var table = map[figure]string{}

func TestMain(m *testing.M) {
	harness.SetParallelism(4) // the programs mostly wait
	code := m.Run()
	printTable(os.Stdout) // below the many lines of the tests themselves
	printApplications(os.Stdout)
	os.Exit(code)
}

// TestClients runs every library with both protocols, against the real server
// and against ours.
func TestClients(t *testing.T) {
	for _, server := range servers {
		t.Run(server.name, func(t *testing.T) {
			s := server.start(t)
			for _, library := range libraries {
				for _, protocol := range protocols {
					t.Run(fmt.Sprintf("%s/resp%d", library, protocol), func(t *testing.T) {
						place := figure{library, protocol, server.name}
						table[place] = "failed" // should it stop early
						table[place] = verdict(t, len(checkNames), runLibrary(t, library, s.Addr, protocol))
					})
				}
			}
		})
	}
}

// runLibrary returns the names of the checks that failed.
func runLibrary(t *testing.T, library, addr string, protocol int) []string {
	if newWorker := workers[library]; newWorker != nil {
		return runChecks(t, newWorker(t, addr, protocol))
	}
	host, port, _ := strings.Cut(addr, ":")
	said := programs[library].run(t, nil, host, port, strconv.Itoa(protocol))
	return judge(t, checkNames, said)
}

// verdict is the place of the table for a test with n checks.
func verdict(t *testing.T, n int, failed []string) string {
	if !t.Failed() {
		return fmt.Sprintf("passed %d of %d", n, n)
	}
	return "failed " + strings.Join(failed, ", ")
}

func printTable(w io.Writer) {
	tab := tabwriter.NewWriter(w, 0, 8, 3, ' ', 0)
	fmt.Fprint(tab, "\nclient\tprotocol")
	for _, server := range servers {
		fmt.Fprint(tab, "\t"+server.name)
	}
	for _, library := range libraries {
		for _, protocol := range protocols {
			fmt.Fprintf(tab, "\n%s\tRESP%d", library, protocol)
			for _, server := range servers {
				fmt.Fprint(tab, "\t"+cmp.Or(table[figure{library, protocol, server.name}], "-"))
			}
		}
	}
	fmt.Fprintln(tab)
	tab.Flush()
}
