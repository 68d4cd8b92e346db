package devservers

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"sigrun/internal/base/textfile"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/shared/cmdline"
)

// QuorumCommand returns "quorum up".
func QuorumCommand(env *cmdline.Env, launch Launcher) *cobra.Command {
	return command(env, cmdline.Help{
		Short: "run a local group, or a cluster of groups, for development",
		Long: `Runs a quorum group of three members on 127.0.0.1 for development, until you press Ctrl-C.
A later run with other --shards adds or drains shards. It also turns a single group into a cluster, for good.`,
		Examples: "sigrun quorum up\nsigrun quorum up --shards 2 --spare 1 -- --maxmemory 100mb",
	}, &quorumPlan{}, launch)
}

const (
	groupSize = 3
	// quorumPortOffset is the distance between a member's port and its quorum port, unless --port names both.
	quorumPortOffset = 10000
	secretLength     = 64 // in hexadecimal digits
)

// The files in a group's directory, beside the directories of the members. Only the first group has the secret.
const (
	secretFile  = "secret"
	membersFile = "members"
	leaderFile  = "leader.pid"
)

// quorumPlan is the plan of "sigrun quorum up". Its ports are those of all groups.
type quorumPlan struct {
	options
	localPorts []ports
	restart    time.Duration
	shards     int // how many of the groups form a cluster; 0 for a single group
	spare      int

	portList, localPortList string
}

// group is the part of a quorumPlan for one group, with that group's ports and directory.
type group struct {
	quorumPlan
	name string // capitalized for messages, such as "Group 2"
}

func (q *quorumPlan) define(cmd *cobra.Command) {
	set := cmd.Flags()
	set.IntVar(&q.shards, "shards", 0, "run `N` groups, joined into a cluster")
	set.IntVar(&q.spare, "spare", 0, "with --shards, run `N` more groups without data, to add while the cluster runs")
	set.StringVar(&q.portList, "port", "7101",
		"the `PORT` from which the members count up, or PORT[@QUORUM-PORT],... for all")
	set.StringVar(&q.localPortList, "local-port", "7201", "the same for each member's quorum-local-port, as `PORT`")
	set.DurationVar(&q.restart, "restart", 3*time.Second, "restart a member that has exited after this `DURATION`")
	q.options.define(cmd, "sigrun-quorum")
}

func (q *quorumPlan) resolve(serverArgs []string) error {
	groups, err := q.countGroups(q.spare)
	if err != nil {
		return err
	}
	if q.ports, err = parsePorts("--port", q.portList, groups*groupSize, quorumPortOffset); err != nil {
		return err
	}
	if q.localPorts, err = parsePorts("--local-port", q.localPortList, groups*groupSize, 0); err != nil {
		return err
	}
	return q.setServerArgs(serverArgs)
}

// groups divides the plan. The first group is the coordinator of a cluster.
func (q *quorumPlan) groups() (groups []*group) {
	for i := range len(q.ports) / groupSize {
		g := &group{quorumPlan: *q, name: "The group"}
		from, to := i*groupSize, (i+1)*groupSize
		g.dir, g.ports, g.localPorts = q.groupDir(i), q.ports[from:to], q.localPorts[from:to]
		if q.metricsPorts != nil {
			g.metricsPorts = q.metricsPorts[from:to]
		}
		if q.shards > 0 {
			g.name, g.serverArgs = "Group "+strconv.Itoa(i+1), slices.Concat(shardOptions, q.serverArgs)
		}
		groups = append(groups, g)
	}
	return groups
}

// members returns the nodes. It fails if an earlier run has left other members in the directory.
func (g *group) members(secret string) (nodes []*node, err error) {
	list, err := g.keep(membersFile, g.list())
	if err != nil {
		return nil, err
	}
	if list != g.list() {
		return nil, fmt.Errorf("%s holds a group with other members: %s. "+
			"Repeat the options that made it, remove it, or choose another --dir.", g.dir, list)
	}

	for i := range g.ports {
		localPort := g.localPorts[i].client
		n := g.newNode(i,
			"--quorum-members", list,
			"--quorum-local-port", strconv.Itoa(localPort),
			"--save", "", // the group has files of its own
		)
		n.env = append(n.env, "SIGRUN_QUORUM_SECRET="+secret)
		// Killing a member loses no data, and a leader that shut down gracefully would wait for a successor that is
		// stopping too.
		n.kill = true
		n.endpoint.Addr = address(localPort)
		n.questions = [][]string{{"INFO", "server", "replication", "quorum"}}
		nodes = append(nodes, n)
	}
	return nodes, nil
}

// list is the value of quorum-members.
func (g *group) list() string {
	var words []string
	for _, p := range g.ports {
		words = append(words, address(p.client)+"@"+strconv.Itoa(p.peer))
	}
	return strings.Join(words, " ")
}

func (g *group) path(name string) string { return filepath.Join(g.dir, name) }

// keep returns the line that an earlier run has left in a file. If there is no such file, it stores and returns line.
func (g *group) keep(name, line string) (string, error) {
	if !vfs.Exists(vfs.OS(""), g.path(name)) {
		return line, g.store(name, line)
	}
	text, err := vfs.ReadFile(vfs.OS(""), g.path(name))
	return strings.TrimSpace(string(textfile.Decode(text))), err
}

// store replaces a file, which only the user may read.
func (g *group) store(name, line string) error {
	if err := vfs.OS("").MkdirAll(g.dir, 0o700); err != nil {
		return err
	}
	return vfs.WriteFileAtomic(vfs.OS(""), g.path(name), []byte(line+"\n"), 0o600)
}
