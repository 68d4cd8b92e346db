package console

import (
	"os"
	"path/filepath"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func TestSettingsAreComparedAndMasked(t *testing.T) {
	n := harness.Sigrun.Start(t, "maxmemory 100mb", "quorum-timeout 777", "primaryauth hunter2")
	n.Run("ACL SETUSER app on >secret +@read")
	c := start(t, n.Addr)
	c.user("app", "secret").post("settings", nil).has(failed, "NOPERM")

	r := c.owner().post("settings", nil)
	r.lacks("hunter2")
	r.lacks(`"name":"masterauth"`)
	var out struct {
		Settings []struct {
			Name, Value string
			Differs     bool
		}
	}
	r.into(&out)
	changed := map[string]string{}
	for _, s := range out.Settings {
		if s.Differs {
			changed[s.Name] = s.Value
		}
	}
	for name, want := range map[string]string{
		"maxmemory": "104857600", "quorum-timeout": "777", "primaryauth": "********",
		"repl-backlog-size": "", "client-output-buffer-limit": "", "requirepass": "", "lua-memory-limit": "",
	} {
		if changed[name] != want {
			t.Errorf("%s is listed as changed to %q, want %q", name, changed[name], want)
		}
	}
}

func TestSettingsAreEditedAndSaved(t *testing.T) {
	needBrowser(t)
	file := filepath.Join(t.TempDir(), "sigrun.conf")
	testkit.NoError(t, os.WriteFile(file, nil, 0o600))
	program := testkit.Program{Name: "sigrun", Command: []string{testkit.SigrunBinary(t), "server", file}}
	n := harness.Attach(t, program.Start(t).Addr)
	p := start(t, n.Addr).open().visit("settings").sees("Settings of " + n.Addr).lacks("maxmemory-samples")

	const search = "Search names and descriptions"
	p.fill(search, "maxmemory-samples").click("Edit").sees("affects only " + n.Addr)
	p.fill("Value", "many").submit().sees("CONFIG SET failed").shoot("setting").fill("Value", "7").save()
	p.sees("default: 5", "Run CONFIG REWRITE to save: maxmemory-samples.")
	p.fill(search, "masterauth").click("Edit").sees("Nothing has changed").fill("Value", "hunter2").lacks("hunter2")
	p.save().visit("settings").sees("maxmemory-samples 7", "primaryauth ********").shoot("settings")

	p.click("Save to config file").sees(file).save()
	saved, err := os.ReadFile(file)
	testkit.NoError(t, err)
	if !containsAll(string(saved), []string{"maxmemory-samples 7", "hunter2"}) {
		t.Errorf("want maxmemory-samples 7 and the password in the file, got:\n%s", saved)
	}
}

func TestSettingsSayWhichNodesChange(t *testing.T) {
	needBrowser(t)
	sigrun := harness.Sigrun
	const view, get = "settings?q=maxmemory-samples", "CONFIG GET maxmemory-samples"
	t.Run("replica", func(t *testing.T) {
		f := harness.StartFleet(t, sigrun, sigrun)
		replica := f.Replicas[0]
		p := start(t, f.Primary.Addr).open().visit(view + "&node=" + replica.Addr).click("Edit")
		p.sees("affects only "+replica.Addr).fill("Value", "42").save()
		if !replica.Shows(get, "42") || f.Primary.Shows(get, "42") {
			t.Error("the wrong node has changed")
		}
	})
	t.Run("quorum", func(t *testing.T) {
		followers := harness.StartGroup(t, sigrun, sigrun, sigrun).Followers()
		p := start(t, followers[0].Public.Addr).open().visit(view).click("Edit")
		p.sees("affects all members").fill("Value", "42").save()
		followers[1].AwaitReply(get, "42")
		p.visit("settings?q=tls-cert-file").click("Edit").sees("affects only the member")
	})
}

func TestSettingsGuardAgainstSlips(t *testing.T) {
	n, p := openServer(t)
	p.visit("settings?q=maxmemory").click("Edit").sees("evicts keys").fill("Value", "512").sees("with a unit")
	p.until("document.querySelector('dialog footer :last-child').disabled").fill("Value", "512mb").save()
	n.AwaitField("maxmemory", "536870912")
	p.visit("settings?q=tls-port").click("Edit").sees("unreachable")
}
