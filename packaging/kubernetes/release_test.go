//go:build kubernetes

package kubernetes

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	currentChart  = "../helm/sigrun"
	previousChart = "../../.cache/releases/previous/chart"
	previousImage = "image.tag=0.0.0"

	// service is the name of the release's service and StatefulSet.
	service = "cache-sigrun"
	// servers selects the pods that run a server.
	servers = "--selector=app.kubernetes.io/name=sigrun"
)

// The chart's set-ups, as values for helm's --set.
const (
	cache      = "valkeyConfig=maxmemory-policy allkeys-lru"
	single     = "dataStorage.enabled=true"
	replicated = single + ",replica.enabled=true"
	group      = single + ",quorum.enabled=true"
)

func pod(i int) string { return fmt.Sprint(service, "-", i) }

// release is the Helm release "cache", in a namespace of its own.
type release struct {
	*namespace
	exits string // a file with a line for each state of each server's pod
}

// newRelease installs nothing yet.
func newRelease(t *testing.T) *release {
	r := &release{namespace: newNamespace(t), exits: filepath.Join(t.TempDir(), "exits")}
	file, err := os.Create(r.exits)
	r.check(err)
	defer file.Close()
	// A watch also sees the containers of pods that are deleted later.
	watch := r.command("kubectl", "get", "pods", servers, "--watch",
		`--output=jsonpath={.metadata.name} {..terminated.reason}{"\n"}`)
	watch.Stdout = file
	r.start(watch)
	return r
}

// install returns a ready release. The test fails if one of its servers crashes or is killed.
func install(t *testing.T, chart string, values ...string) *release {
	r := newRelease(t)
	t.Cleanup(func() {
		if crashes := r.crashes(); crashes != "" {
			t.Errorf("containers crashed or were killed: %s", crashes)
		}
	})
	r.deploy(chart, values...)
	r.awaitReady()
	return r
}

// crashes lists the pods whose server has ended abnormally, with the reasons.
func (r *release) crashes() string {
	exits, err := os.ReadFile(r.exits)
	r.check(err)
	lines := regexp.MustCompile(`.*(OOMKilled|Error)`).FindAllString(string(exits), -1)
	slices.Sort(lines)
	return strings.Join(slices.Compact(lines), ", ")
}

// deploy installs or upgrades the release, and does not wait for its pods.
func (r *release) deploy(chart string, values ...string) {
	r.Helper()
	r.run(r.helmUpgrade(chart, values...))
}

func (r *release) helmUpgrade(chart string, values ...string) *exec.Cmd {
	return r.command("helm", "upgrade", "--install", "cache", chart, "--values=testdata/values.yaml",
		"--set="+strings.Join(values, ","))
}

// awaitReady waits until all pods are up to date and ready, and the service reaches one of them.
func (r *release) awaitReady() {
	r.Helper()
	r.kubectl("rollout", "status", "statefulset", servers, "--timeout="+timeout.String())
	r.awaitReply("PONG", r.address(service), "PING")
}

// awaitGroup waits until the quorum group is healthy, and has exactly that many members.
func (r *release) awaitGroup(members int) {
	r.Helper()
	addr := r.address(service)
	r.awaitReply(fmt.Sprintf("quorum_voters:%d\r", members), addr, "INFO", "quorum")
	r.awaitReply("quorum_state:ok", addr, "INFO", "quorum")
}

// leader returns the name of the pod that leads the quorum group.
func (r *release) leader() string {
	r.Helper()
	info := r.awaitReply("quorum_leader:"+service, r.address(service), "INFO", "quorum")
	name, _, _ := strings.Cut(field(info, "quorum_leader"), ".")
	return name
}

// loseVolume replaces a pod and its volume with empty ones.
func (r *release) loseVolume(pod string) {
	r.Helper()
	claim := "pvc/data-" + pod
	old := r.get(claim, ".spec.volumeName")
	r.delete(claim, "pod/"+pod)
	r.awaitReady()
	if r.get(claim, ".spec.volumeName") == old {
		r.Fatalf("%s still has the volume %s", pod, old)
	}
}

// pods returns the names of the servers' pods.
func (r *release) pods() []string {
	return strings.Fields(r.kubectl("get", "pods", servers, "--output=jsonpath={.items[*].metadata.name}"))
}

func (r *release) podIP(pod string) string { return r.get("pod/"+pod, ".status.podIP") }

// address returns the IP address and port of a service.
func (r *release) address(name string) string {
	return r.get("service/"+name, ".spec.clusterIP") + port
}

// cli runs a command with the cli in the first pod, as an operator would.
func (r *release) cli(command ...string) string {
	return r.tryKubectl(append([]string{
		"exec", pod(0), "--", "sigrun", "cli",
		"--tls", "--sni", service, "--cacert", "/secrets/tls/ca.crt", "-a", password,
	}, command...)...)
}

// jobEnd matches the condition of a Job that has ended.
var jobEnd = regexp.MustCompile("Complete|Failed")

// runJob runs the CronJob "backup" or "restore" once, and returns its log. want is "Complete" or "Failed".
func (r *release) runJob(name, want string) string {
	r.Helper()
	job := "job/" + name
	r.kubectl("create", "job", name, "--from=cronjob/"+service+"-"+name)
	var got string
	r.awaitTrue(job+" has ended", func() bool {
		got = jobEnd.FindString(r.get(job, ".status.conditions[*].type"))
		return got != ""
	})
	log := r.kubectl("logs", job)
	if got != want {
		r.Fatalf("%s is %s, want %s:\n%s", job, got, want, log)
	}
	r.delete(job)
	return log
}
