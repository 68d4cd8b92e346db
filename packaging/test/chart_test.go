package test

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

const (
	chart     = "../helm/sigrun"
	helm      = "../../.cache/helm/bin/helm"
	validator = "../../.cache/kubernetes-validate"
	password  = `open "sesame"`
)

func render(args ...string) *exec.Cmd {
	return exec.Command(helm, append([]string{"template", "cache", chart}, args...)...)
}

func validation(t *testing.T, manifests string) *exec.Cmd {
	file := filepath.Join(t.TempDir(), "manifests.yaml")
	check(t, os.WriteFile(file, []byte(manifests), 0o600))
	cmd := exec.Command("python3", validator+"/bin/kubernetes-validate", "--strict", file)
	cmd.Env = append(os.Environ(), "PYTHONPATH="+validator)
	return cmd
}

func TestChartIsValid(t *testing.T) {
	t.Parallel()
	output(t,
		exec.Command(helm, "lint", "--strict", chart, "--set=metrics.enabled=true,metrics.serviceMonitor.enabled=true"))
	for _, values := range []string{
		chart + "/values.yaml", "testdata/replicated.yaml", "testdata/existing.yaml", quorumValues, commonValues,
	} {
		output(t, validation(t, output(t, render("-f", values))))
	}
	plain := output(t, render("--show-only=templates/servers.yaml"))
	if validation(t, strings.Replace(plain, "preStop:", "beforeStop:", 1)).Run() == nil {
		t.Error("the validator accepts an unknown field, or the pod has no preStop")
	}
	version := newContainer(t, "").Labels["org.opencontainers.image.version"]
	if !strings.Contains(plain, "image: sigrun:"+version+"\n") {
		t.Errorf("the chart's appVersion is not %s", version)
	}
}

func TestChartRefusesUnsafeValues(t *testing.T) {
	const group = "quorum.enabled=true,dataStorage.enabled=true,"
	const rules = "metrics.enabled=true,metrics.prometheusRule.enabled=true,"
	for values, want := range map[string]string{
		"auth.enabled=true":             "open to all",
		"auth.enable=true":              "'enable'",
		"tls.enabled=true":              "existingSecret",
		"replica.enabled=true":          "comes back empty",
		"replica.sentinel.enabled=true": "'sentinel'",
		"auth.enabled=true,auth.aclUsers.default.permissions=+get":                            "a password",
		"auth.enabled=true,auth.aclUsers.default.permissions=+get,auth.usersExistingSecret=s": "+@all",

		"tier.enabled=true,tier.size=300Mi": "too small",
		"tier.enabled=true,tier.size=20GB":  "size",

		"quorum.enabled=true":                               "needs dataStorage.enabled",
		group + "replica.enabled=true":                      "cannot be combined with replica.enabled",
		group + "quorum.members=4":                          "3, 5 or 7",
		group + "quorum.members=1":                          "3, 5 or 7",
		group + "quorum.localPort=9121":                     "must differ",
		group + "quorum.spread=wide":                        "spread",
		group + "dataStorage.persistentVolumeClaimName=old": "its own volume",
		group + "podDisruptionBudget.maxUnavailable=2":      "a majority stays",
		group + "readinessProbe.enabled=false":              "rolling update",
		group + "podDisruptionBudget.minAvailable=1":        "only one member",

		"quorum.shards=2":          "needs quorum.enabled",
		group + "quorum.shards=65": "shards",
		group + "quorum.shards=-1": "shards",
		group + "quorum.shards=2,auth.enabled=true,auth.aclConfig=user default off": "no password for the user default",

		rules + "metrics.podMonitor.enabled=false":                                    "to find its servers",
		rules + "metrics.podMonitor.enabled=true,metrics.serviceMonitor.enabled=true": "count twice",
		rules + "metrics.podMonitor.enabled=true,metrics.prometheusRule.disabled={X}": "unknown alerts: [X]",
	} {
		if out, err := render("--set", values).CombinedOutput(); err == nil || !strings.Contains(string(out), want) {
			t.Errorf("%s: want an error with %q, got:\n%s", values, want, out)
		}
	}
}

// object has what the test needs of a Kubernetes object.
type object struct {
	Kind       string
	Metadata   struct{ Name string }
	Data       files
	StringData files `yaml:"stringData"`
	Spec       struct {
		Template struct{ Spec pod }
		Job      struct {
			Spec struct{ Template struct{ Spec pod } }
		} `yaml:"jobTemplate"`
	}
}

type files map[string]string

type pod struct {
	Containers []struct {
		Args   []string
		Env    []struct{ Name, Value string }
		Mounts []struct {
			Name string
			Path string `yaml:"mountPath"`
		} `yaml:"volumeMounts"`
		Startup   probe `yaml:"startupProbe"`
		Liveness  probe `yaml:"livenessProbe"`
		Readiness probe `yaml:"readinessProbe"`
	}
	Volumes []struct {
		Name      string
		ConfigMap struct{ Name string } `yaml:"configMap"`
		Secret    struct {
			Name string `yaml:"secretName"`
		}
	}
}

type probe struct {
	HTTP struct{ Path string } `yaml:"httpGet"`
}

// await repeats the probe until its response contains want.
func (p probe) await(t *testing.T, net network, ip, want string) {
	t.Helper()
	await(t, want, func() string {
		out, _ := net.command("curl", "-siS", "--noproxy", "*", ip+":9121"+p.HTTP.Path).CombinedOutput()
		return string(out)
	})
}

// hosts stands in for the cluster's DNS.
const hosts = `127.0.0.1 cache-sigrun-0
127.0.0.1 cache-sigrun-0.default.svc
127.0.0.2 cache-sigrun-1.default.svc
127.0.0.3 cache-sigrun-2.default.svc
`

// start does the kubelet's part: it provides the volumes, starts the image and waits for the probes.
func (p pod) start(t *testing.T, net network, ip string, sources map[string]files) *container {
	c := p.create(t, net, ip, sources)
	c.start(p.Containers[0].Args...)
	p.awaitProbes(t, net, ip)
	return c
}

// create provides the volumes and variables. The pods share one network, so each listens on its own address.
func (p pod) create(t *testing.T, net network, ip string, sources map[string]files) *container {
	c, spec := newContainer(t, net), p.Containers[0]
	c.write("/etc/hosts", hosts)
	volumes := map[string]files{}
	for _, v := range p.Volumes {
		volumes[v.Name] = sources[v.ConfigMap.Name+v.Secret.Name]
	}
	for _, mount := range spec.Mounts {
		for name, content := range volumes[mount.Name] {
			bound := strings.Replace(content, "metrics-bind * -::*", "metrics-bind "+ip+"\nbind "+ip, 1)
			c.write(mount.Path+"/"+name, bound)
		}
	}
	for _, variable := range spec.Env {
		c.Env = append(c.Env, variable.Name+"="+variable.Value)
	}
	return c
}

func (p pod) awaitProbes(t *testing.T, net network, ip string) {
	spec := p.Containers[0]
	for _, probe := range []probe{spec.Startup, spec.Liveness, spec.Readiness} {
		probe.await(t, net, ip, "200 OK")
	}
}

// podsOf returns the pods of the chart by name, and adds its ConfigMaps and Secrets to sources.
func podsOf(t *testing.T, sources map[string]files, helmArgs ...string) map[string]pod {
	pods := map[string]pod{}
	for document := range strings.SplitSeq(output(t, render(helmArgs...)), "\n---") {
		var o object
		check(t, yaml.Unmarshal([]byte(document), &o))
		switch o.Kind {
		case "Secret":
			sources[o.Metadata.Name] = o.StringData
			continue
		case "ConfigMap":
			sources[o.Metadata.Name] = o.Data
		case "CronJob":
			pods[o.Metadata.Name] = o.Spec.Job.Spec.Template.Spec
		case "StatefulSet", "Deployment":
			pods[o.Metadata.Name] = o.Spec.Template.Spec
		}
		if strings.Contains(document, "sesame") {
			t.Errorf("a password stands in a %s", o.Kind)
		}
	}
	return pods
}

// existingSecrets returns the Secrets that the values in testdata name.
func existingSecrets(t *testing.T) map[string]files {
	key := filepath.Join(t.TempDir(), "key.pem")
	cert := shell(t, "openssl req -x509 -newkey ed25519 -nodes -subj /CN=sigrun -keyout "+key+
		" -addext subjectAltName=DNS:cache-sigrun")
	return map[string]files{
		"certificates": {"ca.crt": cert, "server.crt": cert, "server.key": shell(t, "cat "+key)},
		"passwords":    {"default": password, "users.conf": "user copier off"},
	}
}

// tlsFlags are the options of the cli for the certificate of existingSecrets.
var tlsFlags = []string{"--tls", "--sni", "cache-sigrun", "--cacert", "/secrets/tls/ca.crt"}

func TestChartRuns(t *testing.T) {
	cliFlags := map[string][]string{"replicated": tlsFlags, "existing": nil}
	for name, flags := range cliFlags {
		t.Run(name, func(t *testing.T) {
			net, sources := newNetwork(t), existingSecrets(t)
			pods := podsOf(t, sources, "-f", "testdata/"+name+".yaml")
			cli := func(args ...string) []string { return slices.Concat([]string{"sigrun", "cli"}, flags, args) }

			copier := pods["cache-sigrun-replica"]
			replica := copier.create(t, net, "127.0.0.2", sources)
			replica.start(copier.Containers[0].Args...)
			copier.Containers[0].Readiness.await(t, net, "127.0.0.2", "no copy")

			primary := pods["cache-sigrun"].start(t, net, "127.0.0.1", sources)
			primary.await("NOAUTH", cli("ping")...)
			primary.await("OK", cli("-a", password, "set", "greeting", "hello")...)
			primary.await(strconv.Itoa(176<<20), cli("-a", password, "config", "get", "maxmemory")...)
			primary.await("copier", cli("-a", password, "acl", "users")...)

			read := cli("-h", "127.0.0.2", "-a", password, "get", "greeting")
			replica.await("hello", read...)

			output(t, primary.command(cli("-a", password, "shutdown", "now")...))
			replica.await("master_link_status:down", cli("-h", "127.0.0.2", "-a", password, "info")...)
			copier.awaitProbes(t, net, "127.0.0.2")
			replica.await("hello", read...)
		})
	}
}
