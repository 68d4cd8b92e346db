//go:build kubernetes

package kubernetes

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	password = "open-sesame"
	// timeout limits each wait. It allows for a very busy machine.
	timeout = 6 * time.Minute
)

func TestMain(m *testing.M) {
	if os.Getenv("NODE_STATE") == "" { // kubectl might point to somebody's real cluster
		log.Fatal("These tests must run inside the script node. Use `make kubernetes`.")
	}
	m.Run()
}

// namespace is one test's Kubernetes namespace, with the Secrets that testdata/values.yaml names.
type namespace struct {
	*testing.T
	name string
	tls  *tls.Config // for clients
}

func newNamespace(t *testing.T) *namespace {
	n := &namespace{T: t, name: "test-" + strings.ToLower(rand.Text()[:6])}
	n.kubectl("create", "namespace", n.name)
	t.Cleanup(n.remove)
	n.kubectl("label", "namespace", n.name, "pod-security.kubernetes.io/enforce=restricted")
	n.kubectl("create", "secret", "generic", "passwords", "--from-literal=default="+password)
	n.createCertificate()
	n.createVolumes()
	return n
}

func (n *namespace) remove() {
	if n.Failed() {
		n.Log(n.tryKubectl("get", "pods,pvc", "--output=wide"))
		n.Log(n.tryKubectl("events", "--types=Warning"))
		n.Log(n.tryKubectl("logs", "--selector=app.kubernetes.io/instance", "--prefix", "--tail=40"))
	}
	n.kubectl("delete", "namespace", n.name, "--wait=false")
}

func (n *namespace) createCertificate() {
	key := filepath.Join(n.TempDir(), "server.key")
	cert := n.run(exec.Command("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-keyout", key,
		"-subj", "/CN=sigrun", "-addext", "subjectAltName=DNS:"+service+",DNS:*."+n.name+".svc"))
	n.kubectl("create", "secret", "generic", "certificates",
		"--from-file="+key, "--from-literal=server.crt="+cert, "--from-literal=ca.crt="+cert)
	n.tls = &tls.Config{ServerName: service, RootCAs: x509.NewCertPool()}
	n.tls.RootCAs.AppendCertsFromPEM([]byte(cert))
}

// createVolumes stands in for a storage provisioner. A volume is never reused, so every new claim starts empty.
func (n *namespace) createVolumes() {
	const mostClaimsPerTest = 9
	template, err := os.ReadFile("testdata/volume.yaml")
	n.check(err)
	var volumes []string
	for i := range mostClaimsPerTest {
		name := fmt.Sprint(n.name, "-", i)
		n.check(os.MkdirAll("/var/lib/volumes/"+name, 0o755))
		volumes = append(volumes, strings.ReplaceAll(string(template), "$NAME", name))
	}
	create := n.command("kubectl", "create", "--filename=-")
	create.Stdin = strings.NewReader(strings.Join(volumes, "---\n"))
	n.run(create)
}

// command prepares a call of kubectl or helm in the namespace.
func (n *namespace) command(program string, args ...string) *exec.Cmd {
	return exec.Command(program, append([]string{"--namespace", n.name}, args...)...)
}

func (n *namespace) kubectl(args ...string) string {
	n.Helper()
	return n.run(n.command("kubectl", args...))
}

// tryKubectl returns the output, including any error message.
func (n *namespace) tryKubectl(args ...string) string {
	out, _ := n.command("kubectl", args...).CombinedOutput()
	return string(out)
}

// get returns the value at a JSONPath in an object such as "pod/NAME".
func (n *namespace) get(object, path string) string {
	n.Helper()
	return n.kubectl("get", object, "--output=jsonpath={"+path+"}")
}

// delete deletes the objects that kubectl selects with args, and waits until their UIDs are gone. kubectl's own wait
// can hang when a StatefulSet replaces a pod under the same name.
func (n *namespace) delete(args ...string) {
	n.Helper()
	uids := func() []string {
		get := []string{"get", "--ignore-not-found", "--no-headers", "--output=custom-columns=UID:.metadata.uid"}
		return strings.Fields(n.kubectl(append(get, args...)...))
	}
	old := uids()
	if len(old) == 0 {
		n.Fatalf("%v selects nothing to delete", args)
	}
	n.kubectl(append([]string{"delete", "--wait=false"}, args...)...)
	n.awaitTrue(fmt.Sprint(args, " is deleted"), func() bool {
		return !slices.ContainsFunc(uids(), func(uid string) bool { return slices.Contains(old, uid) })
	})
}

// run returns the standard output of a command that must succeed.
func (n *namespace) run(cmd *exec.Cmd) string {
	n.Helper()
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		n.Fatalf("%s: %v\n%s%s", cmd, err, out, &stderr)
	}
	return strings.TrimSpace(string(out))
}

// start runs a command in the background until the test ends.
func (n *namespace) start(cmd *exec.Cmd) {
	n.check(cmd.Start())
	n.Cleanup(func() {
		_ = cmd.Process.Kill() // the process may have ended already
		_ = cmd.Wait()
	})
}

func (n *namespace) check(err error) {
	n.Helper()
	if err != nil {
		n.Fatal(err)
	}
}

// await repeats try until its result contains want.
func (n *namespace) await(want string, try func() string) {
	n.Helper()
	deadline := time.Now().Add(timeout)
	for got := try(); !strings.Contains(got, want); got = try() {
		if time.Now().After(deadline) {
			n.Fatalf("timed out waiting for %q; the last result was:\n%s", want, got)
		}
		time.Sleep(time.Second)
	}
}

// awaitTrue is await for a condition.
func (n *namespace) awaitTrue(what string, holds func() bool) {
	n.Helper()
	n.await(what+": true", func() string { return fmt.Sprintf("%s: %t", what, holds()) })
}
