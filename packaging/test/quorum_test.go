package test

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
)

const quorumValues = "testdata/quorum.yaml"

func TestChartOfAGroup(t *testing.T) {
	t.Parallel()
	const required = "requiredDuringScheduling"
	for values, c := range map[string]struct{ has, lacks []string }{
		"quorum.members=3": {has: []string{
			"replicas: 3", "maxUnavailable: 1", "volumeClaimTemplates", required, "- port: 16379",
			"cache-sigrun-2.default.svc:6379\n",
		}},
		"quorum.headlessAddresses=true": {has: []string{"cache-sigrun-2.cache-sigrun-headless.default.svc:6379"}},
		"quorum.members=5":              {has: []string{"replicas: 5", " cache-sigrun-4.", "pod-name: cache-sigrun-4"}},
		"quorum.existingSecret=ours":    {has: []string{"secretName: ours"}, lacks: []string{"cache-sigrun-quorum"}},
		"quorum.spread=preferred":       {has: []string{"kubernetes.io/hostname"}, lacks: []string{required}},
		"quorum.priorities={0,2}": {has: []string{
			`priority-0: "0"`, `priority-1: "2"`, `priority-6: "0"`, "name: POD_INDEX", "/config/priority-$(POD_INDEX)",
		}},
		"quorum.localPort=0": {lacks: []string{"name: local"}},
	} {
		manifests := output(t, render("-f", quorumValues, "--set", values))
		for _, text := range slices.Concat(c.has, c.lacks) {
			if got := strings.Contains(manifests, text); got != slices.Contains(c.has, text) {
				t.Errorf("%s: manifests contain %q = %t, want %t", values, text, got, !got)
			}
		}
	}
}

// Restarts in the middle of a change of members could take the majority away.
func TestResizingRestartsNoMember(t *testing.T) {
	t.Parallel()
	servers := func(members string) string {
		return output(t, render("-f", quorumValues, "--show-only=templates/servers.yaml", "--set=quorum.members="+members))
	}
	if three, five := servers("3"), servers("5"); three != strings.Replace(five, "replicas: 5", "replicas: 3", 1) {
		t.Errorf("the pods differ:\n%s\n%s", three, five)
	}
}

// TestGroupRuns turns a single server into a group, and then replaces each pod as a rolling update does.
func TestGroupRuns(t *testing.T) {
	t.Parallel()
	net, sources := newNetwork(t), existingSecrets(t)
	ip := func(i int) string { return fmt.Sprint("127.0.0.", i+1) }
	cli := func(i int, args string) []string {
		login := slices.Concat([]string{"sigrun", "cli"}, tlsFlags, []string{"-a", password, "-h", ip(i)})
		return append(login, strings.Fields(args)...)
	}
	stop := func(server *exec.Cmd) {
		check(t, server.Process.Signal(syscall.SIGTERM))
		check(t, server.Wait())
	}

	alone := podsOf(t, sources, "-f", quorumValues, "--set=quorum.enabled=false")["cache-sigrun"]
	single := alone.create(t, net, ip(0), sources)
	server := single.start(alone.Containers[0].Args...)
	single.await("OK", cli(0, "set greeting hello")...)
	check(t, server.Process.Kill()) // so that only the AOF has the key
	_ = server.Wait()

	member := podsOf(t, sources, "-f", quorumValues)["cache-sigrun"]
	spec := member.Containers[0]
	var pods []*container
	var servers []*exec.Cmd
	for i := range 3 {
		pods = append(pods, member.create(t, net, ip(i), sources))
	}
	output(t, exec.Command("cp", "-a", single.root+"/data", pods[0].root))
	for i, c := range pods {
		if i > 0 { // alive, but not ready until the last one runs
			spec.Liveness.await(t, net, ip(i-1), "200 OK")
			spec.Readiness.await(t, net, ip(i-1), " 503 ")
		}
		servers = append(servers, c.start(spec.Args...))
	}
	for i := range pods {
		member.awaitProbes(t, net, ip(i))
	}

	for i, c := range slices.Backward(pods) {
		c.await("NOAUTH", slices.Concat([]string{"sigrun", "cli"}, tlsFlags, []string{"-h", ip(i), "ping"})...)
		c.await("OK", cli(i, "set written-through-"+ip(i)+" yes")...)
		stop(servers[i])
		c.await("hello", cli((i+1)%len(pods), "get greeting")...)
		c.start(spec.Args...)
		member.awaitProbes(t, net, ip(i))
	}
	for i, c := range pods {
		c.await("db0:keys=4,", cli(i, "-p 6380 info keyspace")...)
		c.await(fmt.Sprintf("quorum_self:cache-sigrun-%d.", i), cli(i, "-p 6380 info quorum")...)
	}
}
