//go:build unix

package cluster

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"sigrun/internal/testkit"
)

// clusterUp returns when the cluster is ready.
func clusterUp(t *testing.T, args string) (stop func() error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	cmd := exec.CommandContext(ctx, testkit.SigrunBinary(t), strings.Fields(args)...)
	testkit.DieWithUs(cmd)
	out, err := cmd.StdoutPipe()
	testkit.NoError(t, err)
	cmd.Stderr = cmd.Stdout
	testkit.NoError(t, cmd.Start())
	stop = sync.OnceValue(func() error {
		_ = cmd.Process.Signal(os.Interrupt)
		return cmd.Wait()
	})
	t.Cleanup(func() {
		_ = stop()
		cancel()
	})
	for lines := bufio.NewScanner(out); !strings.HasPrefix(lines.Text(), "The cluster is ready"); t.Log(lines.Text()) {
		if !lines.Scan() {
			t.Fatal("the cluster did not come up")
		}
	}
	return stop
}

// TestClusterUp also tries the other tools on a cluster that has a password.
func TestClusterUp(t *testing.T) {
	t.Parallel()
	var ports []string
	for range 2 {
		ports = append(ports, fmt.Sprint(testkit.FreePort(t), "@", testkit.FreePort(t)))
	}
	first, _, _ := strings.Cut(ports[0], "@")
	o := operate(t)
	binary := []string{testkit.SigrunBinary(t)}
	login := " -a secret -p " + first + " "
	up := "cluster up --replicas 0 --password secret --dir " + o.dir
	const settings = " -- --cluster-node-timeout 600000 --cluster-ping-interval 200"
	whole := up + " --shards 2 --port " + strings.Join(ports, ",") + settings
	says := func(line, text string, status int) {
		t.Helper()
		got := o.run(binary, line)
		if !strings.Contains(got, text) || !strings.HasSuffix(got, fmt.Sprintf("<status %d>", status)) {
			t.Errorf("%s: want %q and status %d in\n%s", line, text, status, got)
		}
	}

	stop := clusterUp(t, whole)
	o.expect(login+"-c SET a far", 0, "OK")
	o.expect(login+"-c SET {06S} near", 0, "OK")
	o.expect(login+"GET a", 0, "MOVED")
	says("benchmark"+login+"--cluster -n 200 -c 2 -t set,mset -q", "requests per second", 0)
	id, _, _ := strings.Cut(o.run(ourCLI(t), login+"CLUSTER MYID"), "\n")
	weight := " --cluster-threshold 0.001 --cluster-weight " + id + "=0.9999"
	o.expect(login+"--cluster rebalance 127.0.0.1 "+first+weight, 0, "Moving 1 slots")
	o.expect(login+"GET {06S}", 0, "MOVED")
	says(up+"/other --shards 1 --port "+ports[0], "has exited", 1)
	testkit.NoError(t, stop())
	o.expect(login+"PING", 1, "Could not connect")

	says(up+" --shards 1 --port "+ports[0], "holds a cluster with other nodes", 1)
	says(up+" --shards 0", "must give 1 to 100 nodes", 2)
	says(up+" --port 60000", "from 1 to 65535", 2)
	clusterUp(t, whole)
	o.expect(login+"-c GET a", 0, "far")
	o.expect(login+"-c GET {06S}", 0, "near")
}
