package console

import (
	"fmt"
	"strings"
	"testing"

	"sigrun/test/harness"
)

// setMany stores values of so many bytes, under the prefix and a number.
func setMany(n *harness.Node, prefix string, count, length int) {
	value := strings.Repeat("v", length)
	var commands [][]string
	for i := range count {
		commands = append(commands, []string{"SET", fmt.Sprint(prefix, i), value})
	}
	n.Client().Pipeline(commands...)
}

func TestTierShowsWhatIsWhere(t *testing.T) {
	needBrowser(t)
	n := harness.Sigrun.Start(t, "maxmemory 100mb", "tier-dir tier", "tier-max-size 1gb", "value-compression no")
	setMany(n, "image:", 2000, 100<<10)
	setMany(n, "page:", 10_000, 10<<10)
	n.Run("DEBUG TIER COLD")
	setMany(n, "session:", 40_000, 2<<10)
	n.Run("DEBUG POPULATE 20000 counter")
	n.Run("SETRANGE page:7 20000 welcome")
	n.Run("DEBUG TIER COLD page:7")

	p := start(t, n.Addr).open().sees("Tier on disk", "of 744 MB", "Waiting clients")
	p.lacks("Memory is").withoutProblems().fits("tier-overview")

	p.visit("keys").sees("all counted", "in total").click("On disk")
	p.until(`/^image:\{n\}\s+2,000\s+[\d.]+ KB\s+195 MB/.test(document.querySelector('.tree tbody tr').innerText)`)
	p.click("image:{n}").sees("image:1").fits("tier-keys")

	p.key("page:7").sees("page:7").withoutProblems().shoot("tier-key").click("Reload").withoutProblems()
	n.Expect(":1", "DEBUG", "TIER", "ISCOLD", "page:7") // looking is no reason to keep it in memory

	n.Run("CONFIG SET tier-max-size 64mb")
	n.AwaitField("tier_state", "full")
	p.visit("overview").sees("The tier is full").until(
		`document.querySelector('[aria-label="Tier on disk"] .badge')?.textContent === 'full'`).fits("tier-full")
}

func TestNothingAboutATierWithoutOne(t *testing.T) {
	n, p := openServer(t)
	n.Run("MSET user:1 a user:2 b")
	p.visit("overview").sees("Memory accounts").lacks("on disk")
	p.visit("keys").sees("user:{n}").lacks("On disk").lacks("in total")
}
