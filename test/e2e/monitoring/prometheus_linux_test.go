package monitoring

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

const (
	job    = "sigrun-test"
	config = `
global: {scrape_interval: 1s, evaluation_interval: 250ms}
rule_files: [alerts.yaml]
scrape_configs: [{job_name: ` + job + `, file_sd_configs: [{files: [targets.json], refresh_interval: 1s}]}]`
)

type prometheus struct {
	t         *testing.T
	addr, dir string
}

func startPrometheus(t *testing.T, targets []string) *prometheus {
	p := &prometheus{t: t, addr: harness.Host + ":" + harness.FreePort(t), dir: t.TempDir()}
	p.write("prometheus.yml", config)
	p.write("alerts.yaml", quickRules(t))
	p.scrape(targets)

	cmd := exec.CommandContext(t.Context(), "prometheus", "--config.file="+filepath.Join(p.dir, "prometheus.yml"),
		"--storage.tsdb.path="+filepath.Join(p.dir, "data"), "--web.listen-address="+p.addr, "--log.level=warn")
	cmd.Stderr = t.Output()
	testkit.DieWithUs(cmd)
	testkit.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the context has killed it
	harness.Await(t, "Prometheus", func() bool { return p.get("rules", nil) == nil })
	return p
}

func (p *prometheus) write(name, text string) {
	testkit.NoError(p.t, os.WriteFile(filepath.Join(p.dir, name), []byte(text), 0o600))
}

// scrape replaces the list of targets.
func (p *prometheus) scrape(targets []string) {
	list, err := json.Marshal(targets)
	testkit.NoError(p.t, err)
	p.write("targets.json", fmt.Sprintf(`[{"targets": %s}]`, list))
}

// get calls the HTTP API, and decodes its result into data.
func (p *prometheus) get(path string, data any) error {
	response, err := http.Get("http://" + p.addr + "/api/v1/" + path)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body := struct {
		Data  any
		Error string
	}{Data: data}
	err = json.NewDecoder(response.Body).Decode(&body)
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s: %s", path, response.Status, body.Error)
	}
	return err
}

// has reports whether a query returns a number other than NaN.
func (p *prometheus) has(query string) bool {
	var data struct{ Result []any }
	testkit.NoError(p.t, p.get("query?query="+url.QueryEscape("("+query+") > -Inf"), &data))
	return len(data.Result) > 0
}

type rule struct {
	Name, Query string
	Alerts      []struct {
		State       string
		Labels      struct{ Instance, Severity string }
		Annotations struct{ Summary, Description string }
	}
	group string
}

// rules returns the alerting rules by name, in their present state.
func (p *prometheus) rules() map[string]rule {
	var data struct {
		Groups []struct {
			Name  string
			Rules []rule
		}
	}
	testkit.NoError(p.t, p.get("rules", &data))
	rules := map[string]rule{}
	for _, group := range data.Groups {
		for _, r := range group.Rules {
			r.group = group.Name
			rules[r.Name] = r
		}
	}
	return rules
}
