package devservers

import (
	"fmt"
	"math"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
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

// define adds the options that both commands have.
func (o *options) define(cmd *cobra.Command, defaultDir string) {
	cmd.Flags().StringVar(&o.dir, "dir", defaultDir, "keep the data and the logs in this `DIR`")
	cmd.Flags().StringVar(&o.password, "password", "", "require this `PASSWORD`")
}

// setServerArgs takes the options for the servers. If those or the environment ask for a metrics port, the nodes count
// up from that port.
func (o *options) setServerArgs(args []string) (err error) {
	o.serverArgs = args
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
