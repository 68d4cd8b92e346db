package console

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"sigrun/test/harness"
)

// The viewports, in CSS pixels.
const (
	laptopWidth    = 1280
	phoneWidth     = 390
	viewportHeight = 844
)

// containers selects, for each width, the elements that must be wide enough for their content. On a laptop, a table may
// scroll inside its panel.
var containers = map[int64]string{
	laptopWidth: "html, nav, .top, main, .panel, .prompt, dialog",
	phoneWidth:  "html, nav, .top, main, .panel, .prompt, dialog, .content",
}

// overflowing lists the selected elements that are narrower than their content.
const overflowing = `[...document.querySelectorAll(%s)]
	.filter((e) => e.checkVisibility({ visibilityProperty: true }) && e.scrollWidth > e.clientWidth + 1)
	.map((e) => e.closest('[aria-label]')?.ariaLabel ?? e.localName)`

// fits fails if the current view scrolls sideways or is cut off, at either width and in either theme.
// With -screenshots it saves a picture of each combination.
func (p *page) fits(name string) *page {
	p.t.Helper()
	for _, width := range []int64{phoneWidth, laptopWidth} {
		p.do(chromedp.EmulateViewport(width, viewportHeight)).settled()
		for _, theme := range []string{"dark", "light"} {
			p.eval("document.documentElement.dataset.theme = %s", theme)
			label := fmt.Sprintf("%s-%d-%s", name, width, theme)
			if names := p.eval(overflowing, containers[width]); names != "" {
				p.t.Errorf("%s: horizontal overflow in %s", label, names)
			}
			p.shootWhole(label, width)
		}
	}
	return p
}

// shootWhole is shoot with a viewport that is tall enough for up to three screenfuls.
func (p *page) shootWhole(name string, width int64) {
	if *screenshots == "" {
		return
	}
	const scrolls = "[...document.querySelectorAll('main')].some((e) => e.scrollHeight > e.clientHeight)"
	for n := int64(2); n <= 3 && p.eval(scrolls) == "true"; n++ {
		p.do(chromedp.EmulateViewport(width, n*viewportHeight))
	}
	p.shoot(name).do(chromedp.EmulateViewport(width, viewportHeight))
}

func TestLayout(t *testing.T) {
	n := startShop(t, 300, "maxmemory 256mb")
	harness.Sigrun.Start(t).ReplicaOf(n.Port)
	long := strings.Repeat("unbroken", 12)
	n.Do("HSET", long, long, long)
	n.Run("CONFIG SET slowlog-log-slower-than 0")
	n.Do("HGETALL", long)
	n.Run("CONFIG SET slowlog-log-slower-than -1")
	c := start(t, n.Addr)
	openPage(t, c.URL()).sees("Sign in").fits("login")

	p := c.open().until("!!document.querySelector('.chart')")
	links := strings.Fields(p.eval("[...document.querySelectorAll('nav a')].map((a) => a.hash.slice(1)).join(' ')"))
	if len(links) < len(screens) {
		t.Fatalf("the navigation has %q, want at least %d links", links, len(screens))
	}
	for _, screen := range links {
		p.visit(screen).fits(screen)
	}
	for viewer, key := range map[string]string{
		"hash": "user:7:profile", "list": "queue:mail", "zset": "leaderboard:all-time", "bitmap": "stats:active",
		"series": "metrics:checkout:latency", "vectors": "search:tastes", "sketch": "stats:trends", "long-name": long,
	} {
		p.key(key).fits(viewer)
	}
	p.key("product:1007").fits("json").click("Edit").fits("json-edit")
	p.key("orders:events").fits("stream").click("Add").click("Add field").fits("stream-add")
	p.visit("queues?stream=orders:events&group=billing").fits("group")
	p.visit("reference?topic=SET").fits("topic")
	p.visit("trace?command=hget").click("Start").sees("Running")
	n.Do("HGET", long, long)
	p.sees(long).fits("trace-running").visit("keys").settled()
	p.enter("XINFO GROUPS orders:events").sees("billing").fits("prompt")
}

func TestEditingAKeyOnAPhone(t *testing.T) {
	n, p := openServer(t)
	n.Run("MSET greeting hello other x")
	p.do(chromedp.EmulateViewport(phoneWidth, viewportHeight)).lacks("Sign out")
	p.click("Overview").sees("Sign out").shoot("menu").click("Keys2").sees("2 keys").lacks("Sign out")
	p.click("greeting").sees("hello").lacks("other").click("Edit").fill("Value", "bye").save()
	n.Expect("$3\r\nbye", "GET", "greeting")
	p.click("Close").sees("other")
}
