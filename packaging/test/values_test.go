package test

import (
	"os/exec"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

const commonValues = "testdata/common.yaml"

func wantCounts(t *testing.T, manifests string, counts map[string]int) {
	t.Helper()
	for text, want := range counts {
		if got := strings.Count(manifests, text); got != want {
			t.Errorf("the manifests have %q %d times, want %d", text, got, want)
		}
	}
}

func TestChartTakesCommonValues(t *testing.T) {
	t.Parallel()
	wantCounts(t, output(t, render("-f", commonValues)), map[string]int{
		"image: mirror.example.com/sigrun:": 4, `[{"name":"one"},{"name":"two"}]`: 4, `"reload"`: 2,
		"nodePort: 30379": 1, "appProtocol": 1, "port: 7000": 1, "10.0.0.0/8": 1,
		`"whenDeleted":"Delete"`: 1, "subPath": 1, `"snapshots"`: 1, "minAvailable: 2": 1, "maxUnavailable": 0,
		"kubernetes.io/hostname": 2, "requiredDuringScheduling": 0, `"uid": "sigrun"`: 1,
	})
	unprobed := render("--set=dataStorage.enabled=true,replica.enabled=true,readinessProbe.enabled=false")
	wantCounts(t, output(t, unprobed), map[string]int{"serve-stale-data no": 1, `"whenDeleted":"Retain"`: 1})
}

func TestChartsMaxmemory(t *testing.T) {
	t.Parallel()
	const limit = "resources.limits.memory="
	for values, want := range map[string]string{
		limit + "48Mi": "12mb", limit + "128Mi": "64mb", limit + "256Mi": "176mb", limit + "0.5Gi": "400mb",
		limit + "1G": "785mb", limit + "1073741824": "848mb", limit + "1288490188800m": "1026mb",
		limit + "8Gi": "7120mb", "resources.limits=null": "50%", "resources=null": "50%", "maxmemory=100mb": "100mb",
	} {
		wantCounts(t, output(t, render("--set", values)), map[string]int{"maxmemory " + want + "\n": 1})
	}
}

func TestChartsTier(t *testing.T) {
	t.Parallel()
	const emptyDir, request, claim = "emptyDir: {sizeLimit: 10Gi}", `"ephemeral-storage":"10Gi"`, "storage: 10Gi"
	for mode, sets := range map[string]int{chart + "/values.yaml": 1, quorumValues: 1, "testdata/existing.yaml": 2} {
		args := []string{"-f", mode, "--set=tier.enabled=true,tier.size=10Gi"}
		scratch := output(t, render(args...))
		wantCounts(t, scratch, map[string]int{
			"tier-dir /tier\n": 1, "tier-max-size 8960mb\n": 1, "mountPath: /tier": sets,
			emptyDir: sets, request: sets, claim: 0,
		})
		claimed := output(t, render(append(args, "--set=tier.persistent=true,tier.className=ssd")...))
		wantCounts(t, claimed, map[string]int{
			"mountPath: /tier": sets, emptyDir: 0, request: 0, claim: sets, "storageClassName: ssd": sets,
		})
		output(t, validation(t, scratch+"\n"+claimed))
	}
	wantCounts(t, output(t, render()), map[string]int{"tier": 0})
}

func TestChartsAlerts(t *testing.T) {
	t.Parallel()
	jobs := map[string]string{"podMonitor": "default/cache-sigrun", "serviceMonitor": "cache-sigrun-metrics"}
	for monitor, job := range jobs {
		manifests := output(t, render("--show-only=templates/monitoring.yaml",
			"--set=metrics.enabled=true,metrics."+monitor+".enabled=true",
			"--set=metrics.prometheusRule.enabled=true,metrics.prometheusRule.disabled={SigrunSlowCommands}"))
		wantCounts(t, manifests, map[string]int{
			`expr: up{namespace="default",job="` + job + `"}`: 1, "sigrun.*": 0, "SigrunSlowCommands": 0,
			"Monitor\n": 1, "- port: metrics": 1,
			`{namespace="default",cronjob="cache-sigrun-backup"}`: 2, "node_textfile": 0,
		})

		_, document, _ := strings.Cut(manifests, "kind: PrometheusRule")
		document, _, _ = strings.Cut(document, "\n---")
		var rule struct{ Spec any }
		check(t, yaml.Unmarshal([]byte(document), &rule))
		groups, err := yaml.Marshal(rule.Spec)
		check(t, err)
		promtool := exec.Command("promtool", "check", "rules", "/dev/stdin")
		promtool.Stdin = strings.NewReader(string(groups))
		output(t, promtool)
	}
}
