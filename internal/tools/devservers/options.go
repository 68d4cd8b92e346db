package devservers

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"math"
	"os"
	"strconv"
	"strings"
)

// maxNodes keeps a slip of the finger from filling the machine with processes.
const maxNodes = 100

// options holds the options shared by "cluster up" and "quorum up".
type options struct {
	ports         []ports // one for each node
	metricsPorts  []ports // one for each node, or nil
	dir, password string
	serverArgs    []string
}

// ports holds a node's client port and its node-to-node port.
type ports struct{ client, peer int }

// parse reads "up", the options, and those for the servers. It adds --dir and --password to flags.
func (o *options) parse(flags *flag.FlagSet, args []string, defaultDir string) error {
	flags.SetOutput(io.Discard)
	flags.StringVar(&o.dir, "dir", defaultDir, "")
	flags.StringVar(&o.password, "password", "", "")

	up := len(args) > 0 && args[0] == "up"
	if up {
		args = args[1:]
	}
	if err := flags.Parse(args); err != nil {
		return err
	}
	o.serverArgs = flags.Args()

	switch {
	case !up:
		return errors.New(`the only subcommand is "up"`)
	case flags.NArg() > 0 && !strings.HasPrefix(flags.Arg(0), "--"):
		return fmt.Errorf("unexpected argument %q", flags.Arg(0))
	}
	return nil
}

// spreadMetrics gives each node a metrics port of its own, if the servers' options or the environment ask for one.
// The nodes count up from that port.
func (o *options) spreadMetrics() (err error) {
	first := os.Getenv("SIGRUN_METRICS_PORT")
	for i := 1; i < len(o.serverArgs); i++ {
		if strings.EqualFold(o.serverArgs[i-1], metricsOption) {
			first = o.serverArgs[i]
		}
	}
	if port, _ := strconv.Atoi(first); port != 0 { // leave other values for the servers to validate
		o.metricsPorts, err = parsePorts(metricsOption, first, len(o.ports), 0)
	}
	return err
}

const metricsOption = "--metrics-port"

// metricsNote returns what the list of nodes says about the metrics of node i.
func (o *options) metricsNote(i int) string {
	if o.metricsPorts == nil {
		return ""
	}
	return fmt.Sprintf("  metrics port %d", o.metricsPorts[i].client)
}

// parsePorts reads an option of the form PORT[@PEER-PORT],... for count nodes. From a single entry, the others count
// up. A peer port is by default peerOffset higher than its port.
func parsePorts(option, text string, count, peerOffset int) (all []ports, err error) {
	for word := range strings.SplitSeq(text, ",") {
		var p ports
		client, peer, hasPeer := strings.Cut(word, "@")
		p.client, _ = strconv.Atoi(client) // nonsense fails the check of the range below
		p.peer = p.client + peerOffset
		if hasPeer {
			p.peer, _ = strconv.Atoi(peer)
		}
		all = append(all, p)
	}

	if len(all) > 1 && len(all) != count {
		return nil, fmt.Errorf("%s lists %d ports for %d nodes", option, len(all), count)
	}
	for i := len(all); i < count; i++ {
		all = append(all, ports{all[0].client + i, all[0].peer + i})
	}

	for _, p := range all {
		switch {
		case !isPort(p.client):
			return nil, fmt.Errorf("%s %s: ports must be from 1 to 65535", option, text)
		case !isPort(p.peer):
			return nil, fmt.Errorf("%s %s: node-to-node ports (port + %d) must be from 1 to 65535",
				option, text, peerOffset)
		}
	}
	return all, nil
}

func isPort(n int) bool { return n >= 1 && n <= math.MaxUint16 }
