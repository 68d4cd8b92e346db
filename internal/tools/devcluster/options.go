package devcluster

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"

	"sigrun/internal/cluster/nodesconf"
)

// Usage is the help text. It takes the name of the program.
const Usage = `Usage: %s up [OPTION]... [-- SERVER-OPTION...]

Runs a cluster on 127.0.0.1 for development, until you press Ctrl-C.

  --shards N       primaries; 3 by default
  --replicas N     replicas for each primary; 1 by default
  --port PORT      the first node's port, from which the others count up; 7001 by default.
                   Or a list for all nodes: PORT[@BUS-PORT],...
  --dir DIR        where the nodes keep their data and logs; ./sigrun-cluster by default
  --password TEXT  require this password
`

// maxNodes keeps a slip of the finger from filling the machine with processes.
const maxNodes = 100

// Options is a parsed command line.
type Options struct {
	replicas      int
	ports         []ports // one for each node
	dir, password string
	serverArgs    []string
}

type ports struct{ client, bus int }

// Parse reads the words after "cluster". It returns [flag.ErrHelp] if they ask for [Usage].
func Parse(args []string) (o Options, err error) {
	flags := flag.NewFlagSet("", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	shards := flags.Int("shards", 3, "")
	portList := flags.String("port", "7001", "")
	flags.IntVar(&o.replicas, "replicas", 1, "")
	flags.StringVar(&o.dir, "dir", "sigrun-cluster", "")
	flags.StringVar(&o.password, "password", "", "")

	up := len(args) > 0 && args[0] == "up"
	if up {
		args = args[1:]
	}
	if err := flags.Parse(args); err != nil {
		return o, err
	}
	o.serverArgs = flags.Args()

	count := min(*shards, maxNodes+1) * (min(o.replicas, maxNodes) + 1) // the limits prevent an overflow
	switch {
	case !up:
		return o, errors.New(`the only subcommand is "up"`)
	case flags.NArg() > 0 && !strings.HasPrefix(flags.Arg(0), "--"):
		return o, fmt.Errorf("unexpected argument %q", flags.Arg(0))
	case *shards < 1 || o.replicas < 0 || count > maxNodes:
		return o, fmt.Errorf("--shards and --replicas must give 1 to %d nodes", maxNodes)
	}
	o.ports, err = parsePorts(*portList, count)
	return o, err
}

// parsePorts reads PORT[@BUS-PORT],... for count nodes. From a single entry, the others count up.
func parsePorts(text string, count int) (all []ports, err error) {
	for word := range strings.SplitSeq(text, ",") {
		var p ports
		client, bus, hasBus := strings.Cut(word, "@")
		p.client, _ = strconv.Atoi(client) // nonsense fails the check of the range below
		p.bus = p.client + nodesconf.BusPortOffset
		if hasBus {
			p.bus, _ = strconv.Atoi(bus)
		}
		all = append(all, p)
	}

	if len(all) > 1 && len(all) != count {
		return nil, fmt.Errorf("--port lists %d ports for %d nodes", len(all), count)
	}
	for i := len(all); i < count; i++ {
		all = append(all, ports{all[0].client + i, all[0].bus + i})
	}

	for _, p := range all {
		if min(p.client, p.bus) < 1 || max(p.client, p.bus) > math.MaxUint16 {
			return nil, fmt.Errorf("--port %s: ports and bus ports (%d higher) must be from 1 to 65535",
				text, nodesconf.BusPortOffset)
		}
	}
	return all, nil
}
