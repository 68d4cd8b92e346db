package clustermgr

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/net/client"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/cli/session"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/gateway"
)

// backup saves a snapshot of each primary, and the layout as nodes.json.
//
// The primaries are saved one after another, so the files do not show the same instant. Problems of the cluster do not
// stop a backup. They cause a warning, and their number goes into nodes.json. But the run fails afterwards if the
// files may lack keys.
func backup(c *cluster, args []string) error {
	if err := c.load(args[0]); err != nil {
		return err
	}
	problems := inspect(c, c.nodes)

	dir := args[1]
	if stat, err := vfs.OS("").Stat(dir); err != nil || !stat.IsDir() {
		return failf("[ERR] %s is not a valid directory", dir)
	}
	ctx := context.Background()
	layout, incomplete := deployment.Find(ctx, gateway.SeedAt(c.endpoint(c.nodes[0])))
	if err := saveAll(c, layout, strings.TrimSuffix(dir, "/")+"/", problems); err != nil {
		c.session.Report(err)
		return failf("[ERR] Failed to back cluster!")
	}
	if problems > 0 {
		c.say(warning, "*** Cluster seems to have some problems, "+
			"please be aware of it if you're going to restore this backup.")
	}
	if incomplete == nil {
		_, incomplete = layout.Recheck(ctx)
		incomplete = cmp.Or(incomplete, requireSaved(c, layout))
	}
	if incomplete != nil {
		return fmt.Errorf("[ERR] The backup in %s may lack keys: %w", dir, incomplete)
	}
	c.say(good, "[OK] Backup created into: %s", dir)
	c.session.Logf("Covered all databases of %s.", layout)
	return nil
}

// requireSaved returns an error unless the nodes that were saved, which were listed earlier, are those of the layout.
func requireSaved(c *cluster, layout *deployment.Deployment) error {
	for _, owner := range layout.Primaries {
		if !slices.ContainsFunc(c.primaries(), func(n *node) bool { return *n.Slots == *owner.Slots }) {
			return fmt.Errorf("no file matches the slots of %s; try again", owner.Addr)
		}
	}
	return nil
}

// snapshotEndpoint prefers a primary's address in the layout, which may be nil. The address on the command line may be
// a load balancer, whose next connection leads to another node.
func snapshotEndpoint(c *cluster, layout *deployment.Deployment, n *node) client.Endpoint {
	if layout != nil {
		for _, owner := range layout.Primaries {
			if *owner.Slots == *n.Slots {
				return owner.Endpoint
			}
		}
	}
	return c.endpoint(n)
}

func saveAll(c *cluster, layout *deployment.Deployment, prefix string, problems int) error {
	for _, n := range c.primaries() {
		c.say(step, ">>> Node %s -> Saving RDB...", n)
		s := &session.Session{Endpoint: snapshotEndpoint(c, layout, n), Out: c.session.Out, ErrOut: c.session.ErrOut}
		name := fmt.Sprintf("valkey-node-%s-%d-%s.rdb", url.PathEscape(n.host), n.port, n.ID)
		if err := saveSnapshot(s, prefix+name); err != nil {
			return err
		}
	}

	var objects []string
	for _, n := range c.nodes {
		members := strings.Join(jsonMembers(n, problems), ",\n    ")
		objects = append(objects, "\n  {\n    "+members+"\n  }")
	}
	path := prefix + "nodes.json"
	c.say(step, "Saving cluster configuration to: %s", path)
	return vfs.WriteFileAtomic(vfs.OS(""), path, []byte("["+list(objects)+"\n]"), 0o600)
}

func saveSnapshot(s *session.Session, path string) error {
	defer s.Close()
	if err := s.Connect(context.Background()); err != nil {
		return err
	}
	return s.SaveRDB(path, false)
}

// jsonMembers describes a node for nodes.json, in valkey-cli's layout.
func jsonMembers(n *node, problems int) []string {
	primary := "null"
	if n.Primary != "" {
		primary = strconv.Quote(n.Primary)
	}
	members := []string{
		fmt.Sprintf(`"name": %q`, n.ID),
		fmt.Sprintf(`"host": %q`, n.host),
		fmt.Sprintf(`"port": %d`, n.port),
		fmt.Sprintf(`"replicate": %s`, primary),
		fmt.Sprintf(`"slots": [%s]`, strings.ReplaceAll(bracketed(n.Slots), "-", ",")),
		fmt.Sprintf(`"slots_count": %d`, n.Slots.Len()),
		fmt.Sprintf(`"flags": %q`, n.role()),
		fmt.Sprintf(`"current_epoch": %d`, n.Epoch),
	}

	if problems > 0 {
		members = append(members, fmt.Sprintf(`"cluster_errors": %d`, problems))
	}
	for _, d := range []direction{migrating, importing} {
		var open []string
		peers := n.openSlots(d)
		for _, slot := range slices.Sorted(maps.Keys(peers)) {
			open = append(open, fmt.Sprintf(`"%d": %q`, slot, peers[slot]))
		}
		if len(open) > 0 {
			members = append(members, fmt.Sprintf(`%q: {%s}`, d, list(open)))
		}
	}
	return members
}
