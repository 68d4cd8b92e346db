package test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// manifests returns the objects of a group with more values, by names such as "Service/cache-sigrun".
func manifests(t *testing.T, values string) map[string]string {
	all := map[string]string{}
	for document := range strings.SplitSeq(output(t, render("-f", quorumValues, "--set", values)), "\n---") {
		var o object
		check(t, yaml.Unmarshal([]byte(document), &o))
		all[o.Kind+"/"+o.Metadata.Name] = strings.TrimSpace(document)
	}
	return all
}

func TestChartOfACluster(t *testing.T) {
	t.Parallel()
	const (
		three     = "quorum.shards=3,dataStorage.keepPvc=false,tier.enabled=true,tier.persistent=true"
		component = "app.kubernetes.io/component"
		ownUser   = "quorum.shards=1,quorum.jobUser=ada,auth.aclUsers.ada.password=sesame,auth.aclUsers.ada.permissions=+info"
	)
	output(t, validation(t, output(t, render("-f", quorumValues, "--set", ownUser+","+three))))
	for values, objects := range map[string]map[string]struct{ has, lacks []string }{
		three: {
			"StatefulSet/cache-sigrun": {has: []string{`"whenDeleted":"Retain"`, `"` + component + `":"primary"`}},
			"StatefulSet/cache-sigrun-shard3": {
				has:   []string{`"whenDeleted":"Retain"`, `"` + component + `":"shard3"`, "-shard3-members}", "name: tier\n"},
				lacks: []string{component + ": primary"},
			},
			"PodDisruptionBudget/cache-sigrun":        {has: []string{component + ": primary"}},
			"PodDisruptionBudget/cache-sigrun-shard2": {has: []string{component + ": shard2"}},
			"Service/cache-sigrun":                    {lacks: []string{component}},
			"Service/cache-sigrun-shard3-2":           {has: []string{"pod-name: cache-sigrun-shard3-2"}},
			"NetworkPolicy/cache-sigrun":              {lacks: []string{component}},
			"NetworkPolicy/cache-sigrun-shards":       {has: []string{`"sigrun-shards"`, "port: 6379"}},
			"ConfigMap/cache-sigrun":                  {has: []string{"quorum-sharded yes", "cluster-databases 16\n"}},
			"ConfigMap/cache-sigrun-members":          {lacks: []string{"cross-slot"}},
			"ConfigMap/cache-sigrun-shard2-members":   {has: []string{"quorum-members cache-sigrun-shard2-0.default.svc:"}},
			"Job/cache-sigrun-shrink": {
				has:   []string{"pre-upgrade,pre-rollback", "--remove-only", "--surplus=cache-sigrun-shard4-0.", "--tls"},
				lacks: []string{"serviceAccountName"},
			},
		},
		ownUser + ",valkeyConfig=databases 4": {
			"ConfigMap/cache-sigrun":         {has: []string{"cluster-databases 4\n"}},
			"ConfigMap/cache-sigrun-members": {has: []string{"cluster-cross-slot yes"}},
			"Job/cache-sigrun-shrink":        {has: []string{"--user=ada", "cache-sigrun-shrink,"}, lacks: []string{"sesame"}},
			"Secret/cache-sigrun-shrink":     {has: []string{`"helm.sh/hook-weight":"-1"`, "sesame"}},
			"Secret/cache-sigrun-grow":       {has: []string{"sesame"}, lacks: []string{"helm.sh/hook"}},
		},
	} {
		all := manifests(t, values)
		for name, want := range objects {
			if all[name] == "" {
				t.Errorf("%s: there is no %s", values, name)
			}
			for _, text := range slices.Concat(want.has, want.lacks) {
				if got := strings.Contains(all[name], text); got != slices.Contains(want.has, text) {
					t.Errorf("%s: %s contains %q = %t, want %t", values, name, text, got, !got)
				}
			}
		}
	}
}

func TestChangingTheShardsRestartsNoMember(t *testing.T) {
	t.Parallel()
	one, three := manifests(t, "quorum.shards=1"), manifests(t, "quorum.shards=3")
	const coordinator = "StatefulSet/cache-sigrun"
	if one[coordinator] == "" || one[coordinator] != three[coordinator] {
		t.Errorf("the pods differ:\n%s\n%s", one[coordinator], three[coordinator])
	}

	// Kubernetes would refuse to change the Job.
	growJob := func(all map[string]string) string {
		names := slices.Collect(maps.Keys(all))
		return names[slices.IndexFunc(names, func(name string) bool { return strings.Contains(name, "-grow-") })]
	}
	if growJob(one) == growJob(three) {
		t.Errorf("one shard and three shards both use %s, want different Job names", growJob(one))
	}
}
