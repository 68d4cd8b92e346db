// Package clustercmd has the commands of the cluster group: CLUSTER, ASKING, READONLY and
// READWRITE.
//
// Sigrun cannot join a cluster yet. With cluster-enabled it answers like a Valkey node that
// has no slots and knows no other node, so nobody mistakes it for a working primary.
package clustercmd

import (
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/command/catalog"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/admission"
	"sigrun/internal/exec/session"
	"sigrun/internal/hash"
	"sigrun/internal/logs"
)

const (
	errDisabled  = command.ReplyError("ERR This instance has cluster support disabled")
	errNotLocal  = command.ReplyError("ERR Attempted to access a non local key in a cluster node")
	errUnserved  = command.RouteError("CLUSTERDOWN Hash slot not served")
	errCrossSlot = command.RouteError("CROSSSLOT Keys in request don't hash to the same slot")
)

// Handlers returns the commands of this package.
func Handlers() map[string]command.Handler {
	all := map[string]command.Handler{}
	for _, row := range catalog.Specs() {
		if row.Name == "cluster" {
			for _, sub := range row.Sub {
				all[sub.Name] = inCluster(unsupported)
			}
		}
	}
	for name, h := range newNode().subcommands() {
		all["cluster|"+name] = inCluster(h)
	}
	all["cluster|keyslot"] = keySlot
	all["clusterscan"] = inCluster(unsupported)
	all["asking"] = inCluster(asking)
	all["readonly"], all["readwrite"] = setReadOnly(true), setReadOnly(false)
	return all
}

// Install makes e refuse all keys if cluster-enabled is set. No client is served yet.
func Install(e *exec.Engine) {
	if e.Config.Bool(config.ClusterEnabled) {
		e.Admission.Set(admission.Cluster, checkSlots)
		e.Logf(logs.Warning, "Sigrun cannot join a cluster yet. With 'cluster-enabled yes' it serves no slots, and commands with keys get CLUSTERDOWN.")
	}
}

func checkSlots(r *admission.Request) error {
	keys := slotted(r.Spec, r.Argv)
	switch {
	case r.Spec.Name == "swapdb":
		return command.ReplyError("ERR SWAPDB is not allowed in cluster mode")
	case len(keys) == 0:
		return nil
	case r.InScript:
		return errNotLocal
	}
	slot := hash.Slot(keys[0])
	for _, k := range keys[1:] {
		if hash.Slot(k) != slot {
			return errCrossSlot
		}
	}
	return errUnserved
}

// slotted returns the keys or shard channels of a command line.
func slotted(spec *command.Spec, argv [][]byte) (names [][]byte) {
	switch spec.Name {
	case "spublish":
		return argv[1:2]
	case "ssubscribe", "sunsubscribe":
		return argv[1:]
	}
	for _, k := range new(command.KeyFinder).Find(spec, argv) {
		names = append(names, k.B)
	}
	return names
}

// inCluster returns h for a server with cluster-enabled, and a refusal for any other.
func inCluster(h command.Handler) command.Handler {
	return func(c *command.Ctx) error {
		if !exec.EngineOf(c).Config.Bool(config.ClusterEnabled) {
			return errDisabled
		}
		return h(c)
	}
}

func unsupported(c *command.Ctx) error {
	name := strings.ToUpper(strings.ReplaceAll(c.Spec.Name, "|", " "))
	return command.ReplyError("ERR " + name + " is not supported: Sigrun cannot join a cluster yet")
}

// keySlot is CLUSTER KEYSLOT key.
func keySlot(c *command.Ctx) error {
	c.W.Int(int64(hash.Slot(c.Arg(2))))
	return nil
}

// asking is ASKING. It changes nothing, because no slot is being imported.
func asking(c *command.Ctx) error {
	c.W.OK()
	return nil
}

// setReadOnly returns READONLY or READWRITE.
func setReadOnly(on bool) command.Handler {
	return func(c *command.Ctx) error {
		exec.SessionOf(c).Set(session.ReadOnly, on)
		c.W.OK()
		return nil
	}
}
