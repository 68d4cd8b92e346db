package console

import (
	_ "embed"
	"flag"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

//go:embed testdata/shop.lua
var shopScript string

// startShop starts a server with keys of all types, for so many customers.
func startShop(t *testing.T, customers int, settings ...string) *harness.Node {
	needBrowser(t)
	testkit.NeedModule(t, "bloom")
	testkit.NeedModule(t, "timeseries")
	n := harness.Sigrun.Start(t, settings...)
	n.Run("FT.CREATE products ON JSON PREFIX 1 product: SCHEMA $.name AS name TEXT $.category AS category TAG " +
		"$.price AS price NUMERIC SORTABLE $.embedding AS embedding VECTOR HNSW 6 TYPE FLOAT32 DIM 3 DISTANCE_METRIC L2")
	n.Do("EVAL", shopScript, "0", strconv.Itoa(customers))
	n.Run("ACL SETUSER storefront on >secret ~* &* +@all -@dangerous")
	n.Run("ACL SETUSER reports on >secret %%R~user:* %%R~leaderboard:* +@read +@connection")
	n.Run("SLOWLOG RESET")
	return n
}

// screens are the fragments of all screens.
var screens = strings.Fields("overview keys slow trace clients topology queues search users settings backups reference")

var (
	screenshots = flag.String("screenshots", "", "the directory in which tests save pictures")
	warmUp      = flag.Duration("warm-up", 2*time.Minute, "for how long the shop is under load before them")
)

// shoot saves a picture of the page, if pictures are wanted.
func (p *page) shoot(name string) *page {
	if *screenshots == "" {
		return p
	}
	picture, err := chromedp.Run(p.settled().ctx, chromedp.CaptureScreenshot())
	testkit.NoError(p.t, err)
	testkit.NoError(p.t, os.WriteFile(filepath.Join(*screenshots, name+".png"), picture, 0o644))
	return p
}

// visitShop keeps a shop under a swelling load until the test ends.
func visitShop(t *testing.T, n *harness.Node, customers int) {
	dial := func(user, name string) *testkit.Client {
		c := n.Dial()
		c.MustDo("HELLO", "2", "AUTH", user, "secret", "SETNAME", name)
		return c
	}
	for range 4 {
		dial("storefront", "mail-worker").Send("BLPOP", "queue:urgent", "0")
		dial("storefront", "gateway").MustDo("SUBSCRIBE", "prices", "stock")
	}
	web, reports, random := dial("storefront", "web"), dial("reports", "nightly-report"), rng.New(1)
	reports.Do("GET", "config:flags")
	done := make(chan struct{})
	t.Cleanup(func() { <-done })
	go func() {
		defer close(done)
		for tick := 0; t.Context().Err() == nil; tick++ {
			for range 12 + int(6*math.Sin(float64(tick)/150)) {
				id := random.Uint64n(uint64(customers) * 11 / 10)
				web.Pipeline(
					[]string{"HGETALL", fmt.Sprintf("user:%d:profile", id)}, []string{"GET", "config:flags"},
					[]string{"JSON.GET", fmt.Sprintf("product:%d", 1001+id%200)},
					[]string{"SET", fmt.Sprintf("ratelimit:10.0.%d.%d", id/250, id%250), "1", "EX", "10"})
			}
			web.Do("RPUSH", "queue:mail", "receipt")
			if tick%400 == 100 {
				reports.Do("ZRANGE", "leaderboard:all-time", "0", "-1", "WITHSCORES")
				reports.Do("KEYS", "user:*:wishlist")
			}
			time.Sleep(20 * time.Millisecond)
		}
	}()
}

func TestScreenshots(t *testing.T) {
	if *screenshots == "" {
		t.Skip("it needs -screenshots")
	}
	const customers = 120_000
	n := startShop(t, customers, "maxmemory 256mb", "slowlog-log-slower-than 5000")
	replica := harness.Sigrun.Start(t)
	replica.ReplicaOf(n.Port)
	visitShop(t, n, customers)
	time.Sleep(*warmUp)
	c := start(t, n.Addr)
	openPage(t, c.URL()).sees("Sign in").shoot("login")
	p := c.open()
	for _, screen := range screens {
		p.visit(screen).shoot(screen)
	}
	p.visit(fmt.Sprintf("overview?last=%.0f", warmUp.Seconds()-5)).shoot("overview")
	p.visit("trace?sample=20").click("Start").sees("HGETALL").shoot("trace")
	p.visit("queues?stream=orders:events&group=billing").shoot("group")
	p.visit("reference?topic=SET&q=set").shoot("reference")
	p.key("user:7:profile").click("user:{n}:").shoot("hash").click("Edit").press(" King").shoot("edit")
	p.key("metrics:checkout:latency").click("cache:").click("user:{n}:").click("metrics:checkout:").shoot("series")
	p.click("Switch theme").key("product:1007").enter("XINFO GROUPS orders:events").sees("billing").shoot("dark-keys")
	p.click("Hide").visit("overview").shoot("dark-overview")
}
