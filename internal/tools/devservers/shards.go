package devservers

import (
	"context"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"

	"sigrun/internal/net/client"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/reshard"
	"sigrun/internal/tools/shared/report"
)

// shardedFile marks a directory whose groups have run with shardOptions, and so cannot go back.
const shardedFile = "sharded"

// shardOptions keep the 16 databases that a single group has had.
var shardOptions = []string{"--cluster-enabled", "yes", "--quorum-sharded", "yes", "--cluster-databases", "16"}

// groupDir returns the directory of group i, from 0. The first stays where a single group is.
func (q *quorumPlan) groupDir(i int) string {
	if i == 0 {
		return q.dir
	}
	return filepath.Join(q.dir, "group-"+strconv.Itoa(i+1))
}

// countGroups returns how many groups have to run. That includes all of earlier runs, since they may still have slots.
func (q *quorumPlan) countGroups(spare int) (count int, err error) {
	const maxGroups = maxNodes / groupSize
	switch {
	case q.shards < 0 || spare < 0 || q.shards > maxGroups || spare > maxGroups-q.shards:
		return 0, fmt.Errorf("--shards and --spare can make up to %d groups", maxGroups)
	case q.shards == 0 && spare > 0:
		return 0, fmt.Errorf("--spare needs --shards, as in --shards 1 --spare %d", spare)
	case q.shards == 0 && vfs.Exists(vfs.OS(""), filepath.Join(q.dir, shardedFile)):
		return 0, fmt.Errorf("%s holds a cluster. Pass --shards, remove it, or choose another --dir", q.dir)
	case q.shards == 0:
		return 1, nil
	}
	count = q.shards + spare
	for vfs.Exists(vfs.OS(""), filepath.Join(q.groupDir(count), membersFile)) {
		count++
	}
	return count, nil
}

// join makes the first groups the shards of the cluster, and drains the others. Then it says what to try.
func (q *quorumPlan) join(ctx context.Context, groups []*group, out report.Printer) (err error) {
	if err := groups[0].store(shardedFile, "yes"); err != nil {
		return err
	}
	job := reshard.Job{Login: client.Endpoint{Password: q.password}, Out: out}
	var all, firsts []string
	for _, g := range groups {
		all = append(all, strings.ReplaceAll(g.list(), " ", ","))
		firsts = append(firsts, g.firstMember())
	}
	if job.Groups, err = reshard.ParseGroups(all[:q.shards]); err != nil {
		return err
	}
	if err := job.Run(ctx); err != nil {
		return err
	}

	if len(groups) > q.shards {
		out.Say("To add the spare groups: sigrun quorum shards %s", strings.Join(firsts, " "))
	}
	out.Say("%s", whatToTry("cli -c", q.ports[0].client, groups[q.shards-1].path(leaderFile)))
	return nil
}

// firstMember returns a short address of the group.
func (g *group) firstMember() string {
	p := g.ports[0]
	if p.peer == p.client+quorumPortOffset {
		return address(p.client)
	}
	return address(p.client) + "@" + strconv.Itoa(p.peer)
}
