package console

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func TestEveryScreenAndViewer(t *testing.T) {
	n := startShop(t, 300)
	before := n.Digest()
	p := start(t, n.Addr).open()
	for _, screen := range screens {
		p.visit(screen).withoutProblems()
	}
	for name, text := range map[string]string{
		"config:flags": `"banner": true`, "user:7:profile": "Tromsø", "queue:mail": `{"job":1}`,
		"user:5:cart": "tent", "leaderboard:all-time": "300 members", "orders:events": "5200",
		"product:1007": "9007199254740993", "metrics:checkout:latency": "2,880 samples", "search:tastes": `{"age":36}`,
		"stats:visitors": "distinct elements", "stats:active": "000000  12 49", "stats:seen": "Capacity",
		"stats:coupons": "Bucket size", "stats:views": "width", "stats:trends": "lantern",
		"metrics:checkout:percentiles": "240", "search:suggestions": "Suggestions: 1",
		"warehouse:shelves": "18446744073709551000", "warehouse:routes": "/north",
		"session:77de68daecd823babbb58edb1c8e14d7106e83bb": `"user": 3`,
	} {
		p.key(name).sees(text).withoutProblems()
	}
	p.key("stores").fill("Order", "places").sees("10.750001, 59.909999")
	p.key("stats:seen").fill("Item", "ada").press("\r").sees("Probably in the filter")
	p.key("search:tastes").click("Similar").sees("1.0000")
	p.key("queue:mail").click("Next").sees(`{"job":199}`).fill("Search inside", ":19}").press("\r").sees(`{"job":19}`)
	if n.Digest() != before {
		t.Error("looking has changed the data")
	}
}

func TestOtherServers(t *testing.T) {
	needBrowser(t)
	for product, kind := range map[string]harness.Kind{"Valkey 9": harness.Valkey, "Redis 7.0": harness.Redis70} {
		t.Run(kind.Name, func(t *testing.T) {
			n := kind.Start(t)
			n.Run("DEBUG POPULATE 700 user")
			n.Run("HSET cart item tea")
			p := start(t, n.Addr).open().sees("This server keeps no history", product)
			for _, screen := range screens {
				p.visit(screen).withoutProblems()
			}
			p.key("cart").sees("701 keys", "user:{n}").click("Edit").fill("Value", "jam").save()
			n.Expect("$3\r\njam", "HGET", "cart", "item")
		})
	}
}

func TestByKeyboardAlone(t *testing.T) {
	n := startShop(t, 300)
	p := start(t, n.Addr).open().press("2").sees("all counted").press("/config:f\r").sees("1 key").settled()
	tabTo := func(condition string) {
		t.Helper()
		testkit.Eventually(t, condition, func() bool {
			return p.press("\t").eval("document.activeElement."+condition) == "true"
		})
	}
	tabTo("matches('.tree tr')")
	p.press("\r").sees("checkout").settled()
	tabTo("textContent === 'Edit'")
	p.press("\r").sees("Nothing has changed").press("!")
	tabTo("textContent === 'Unlock and save'")
	p.press("\r").until("!document.querySelector('dialog')")
	n.Expect(`$32`+"\r\n"+`{"checkout":"v2","banner":true}!`, "GET", "config:flags")

	p.visit("keys?q=user:").settled()
	tabTo("matches('.tree tr')")
	p.press(kb.ArrowDown + kb.ArrowRight + kb.ArrowDown + "\r").sees("reset-code")
	p.press(":strl\t").until("document.activeElement.value === 'STRLEN '")
	p.press("config:f\t").until("document.activeElement.value === 'STRLEN config:flags '")
	p.press("\r").sees("(integer) 32").press(kb.Escape + "?").sees("Go to a screen")
}

func TestTreeListsAllKeysOfAFolder(t *testing.T) {
	needBrowser(t)
	n := harness.Sigrun.Start(t)
	n.Run("DEBUG POPULATE 5000 common")
	n.Run("DEBUG POPULATE 30 ra*re")
	n.Run("MSET ra*re:named x raXre:1 x")
	p := start(t, n.Addr).open().visit("keys").settled().click("ra*re:").click("ra*re:{n}")
	p.click("The largest 10 of 30. Show more").until(`document.querySelectorAll('[aria-level="3"]').length === 30`)
	p.lacks("Show more")
}

func TestPrompt(t *testing.T) {
	needBrowser(t)
	n := harness.Sigrun.Start(t)
	c := start(t, n.Addr)
	p := c.open().enter("SELECT 3").sees("[3]>").enter("MULTI").sees("(TX)>")
	openPage(t, c.URL()).sees("Sign out").enter("PING").sees("PONG") // another tab is not in that transaction
	p.enter("HSET h colour green").save().sees("QUEUED").enter("EXEC").sees("1) (integer) 1")
	p.enter("HGETALL h").sees("colour  green")

	p.enter("BLPOP jobs 0")
	n.AwaitField("blocked_clients", "1")
	p.click("Cancel")
	n.AwaitField("blocked_clients", "0")
	p.enter(`EVAL "local n = 6`).until(`document.activeElement.value.endsWith('\n')`).press("return n * 7\" 0\r")
	p.sees("(integer) 42").enter("ACL SETUSER ada >hunter2").enter("help getdel").sees("syntax:  GETDEL key")
	if history := p.eval("JSON.stringify(sessionStorage)"); strings.Contains(history, "hunter2") ||
		!strings.Contains(history, "HGETALL") {
		t.Errorf("the history is %s, want HGETALL and no password", history)
	}

	p.enter("MULTI").sees("(TX)>")
	n.Run("CLIENT KILL DB 3")
	n.Await("the end of the connection", func() bool { return !n.Shows("CLIENT LIST", "db=3") })
	p.enter("DEL h").until("!!document.querySelector('.log .problem')").enter("EXISTS h h h").sees("(integer) 3")
}

func TestWhyIsItSlow(t *testing.T) {
	needBrowser(t)
	n := harness.Sigrun.Start(t, "slowlog-log-slower-than -1")
	n.Do("EVAL", "for i = 1, 20000 do redis.call('SADD', 'tags:7', i) end", "0")
	n.Run("CLIENT SETNAME report")
	n.Run("CONFIG SET slowlog-log-slower-than 0")
	n.Run("SLOWLOG RESET")
	for range 20 {
		n.Run("SORT tags:7")
	}
	n.Run("CONFIG SET slowlog-log-slower-than -1")
	p := start(t, n.Addr).open().visit("slow").sees("tags:{n}", "report", "SORT tags:7")
	p.clickIn("SORT", "report").sees("1 connection").clickIn("config|set", "Trace").click("Start").sees("Running")
	n.Dial().MustDo("ECHO", "of another client")
	n.Run("SCARD tags:7")
	p.sees("SCARD tags:7").lacks("another client").click("Stop").sees("Ended: 1 command, 0 dropped")
}

func TestClientsAndQueues(t *testing.T) {
	n := startShop(t, 10)
	for range 3 {
		worker := n.Dial()
		worker.MustDo("CLIENT", "SETNAME", "worker")
		worker.Send("BLPOP", "nothing", "0")
	}
	n.AwaitField("blocked_clients", "3")
	p := start(t, n.Addr).open().visit("clients").sees("blocked in blpop").clickIn("worker", "Kill").save()
	n.AwaitField("blocked_clients", "0")

	p.visit("queues").sees("queue:images", "shipping").click("billing").click("Acknowledge").save()
	n.Expect("*4\r\n:3", "XPENDING", "orders:events", "billing")
	p.visit("queues?stream=orders:events&group=billing").click("Claim").fill("Consumer", "rescuer").save()
	n.AwaitReply("XPENDING orders:events billing", "rescuer")

	p.visit("queues").fill("Channel", "news").click("Listen").sees("No messages yet")
	p.click("Publish").fill("Message", "we are open").save().sees("we are open").visit("keys")
	n.AwaitField("pubsub_channels", "0")
}

func TestUsers(t *testing.T) {
	needBrowser(t)
	f := harness.StartFleet(t, harness.Sigrun, harness.Sigrun)
	n := f.Primary
	p := start(t, n.Addr).open().visit("users").click("New user").fill("Name", "shop")
	p.fill("Key prefix", "shop:").fill("Password (copy it now)", "long enough secret").save()
	p.sees("May run all commands, except dangerous", "use the keys shop:*", "are not saved", "The users differ on")
	app := n.Dial()
	app.MustDo("AUTH", "shop", "long enough secret")
	app.Do("GET", "price[1]")
	p.visit("users").fill("User", "shop").fill("Command and arguments", "GET x").press("\r")
	p.sees("no permissions to access the 'x' key").click("Allow").save()
	app.MustDo("GET", "price[1]")
	p.clickIn("default", "Disable").submit().sees("could lock you out")

	p.visit("users").click("New user").fill("Name", "copy").fill("Template", "Replica")
	p.fill("Password (copy it now)", "long-enough-secret").save()
	f.AddReplica(harness.Sigrun, "primaryuser copy", "primaryauth long-enough-secret").AwaitLink()
}

func TestSearch(t *testing.T) {
	n := startShop(t, 10, "search-timeout 0")
	p := start(t, n.Addr).open().visit("search").sees("200 matches", "product:9999")
	p.fill("Query", "the kettle @price:[0 20]").press("\r").sees("@price:[0 20]", "Nordic kettle")
	for key, answer := range map[string]string{
		"product:1007":   "does match",
		"product:1014":   "in the index. It does not match @price:[0 20]: the value is 24.5.",
		"product:1001":   "in the index. It does not match kettle.",
		"product:9999":   "Indexing failed",
		"user:1:profile": "covers only JSON",
	} {
		p.fill("Key name", key).click("Check").sees(answer)
	}
	p.fill("Show", "explain").sees("INTERSECT").fill("Show", "profile").sees("Total profile time")
	p.visit("search").click("Similar").sees("10 matches", "distance").withoutProblems()
}

func TestTopologiesAndFailovers(t *testing.T) {
	needBrowser(t)
	sigrun := harness.Sigrun
	failOver := func(p *page, replica, node string) {
		// The checks fail for a moment after the machine has stalled.
		testkit.Eventually(p.t, "checks that pass", func() bool {
			p.visit("topology").clickIn(replica, "Fail over…").fill("Name of the node", node)
			return !strings.Contains(p.text(), "A check has failed")
		})
		p.shoot("failover").save()
	}
	t.Run("replication", func(t *testing.T) {
		f := harness.StartFleet(t, sigrun, sigrun, harness.Valkey.OrSigrun())
		p := start(t, "localhost:"+f.Replicas[1].Port).open().visit("topology").sees("Valkey 9", "Full sync at")
		failOver(p.until("document.querySelectorAll('.card').length === 3"), f.Replicas[0].Addr, f.Primary.Addr)
		f.Replicas[0].AwaitField("role", "master")
	})
	t.Run("cluster", func(t *testing.T) {
		c := harness.StartCluster(t, 2, sigrun, sigrun, sigrun, sigrun)
		first, second, replica := c.Primaries()[0], c.Primaries()[1], c.Replica(0)
		second.Run("SET a far")
		p := start(t, replica.Addr).open().key("a").sees("1 key").click("Edit").fill("Value", "new").save()
		second.Expect("$3\r\nnew", "GET", "a")
		first.Run("CLUSTER SETSLOT 5 MIGRATING %s", second.ID)
		p.enter("GET a").sees(`"new"`).visit("topology").sees("8,192 slots", "Slot 5 is moving to").fits("cluster")
		first.Run("CLUSTER SETSLOT 5 STABLE")
		failOver(p, replica.Addr, replica.Addr)
		replica.AwaitField("role", "master")
	})
	t.Run("sentinel", func(t *testing.T) {
		g := harness.StartSentinelGroup(t, []harness.Kind{sigrun, sigrun}, []harness.Kind{sigrun, sigrun, sigrun})
		start(t, g.Servers[1].Addr).open().visit("topology").sees(g.Sentinels[2].Addr)
		g.Sentinels[2].Run("SENTINEL SET main quorum 3")
		p := start(t, g.Sentinels[0].Addr).open().visit("topology")
		p.sees(g.Servers[1].Addr, "disagrees", "ops/s").lacks("Valkey").fits("sentinel")
		p.click("Fail over…").sees("A check has failed")
	})
	t.Run("quorum", func(t *testing.T) {
		g := harness.StartGroup(t, sigrun, sigrun, sigrun)
		followers := g.Followers()
		p := start(t, followers[0].Public.Addr).open().visit("topology")
		p.sees("Quorum group", "follower", "forwards to the leader").fits("quorum")
		failOver(p, followers[1].Public.Addr, followers[0].Public.Addr)
		harness.Await(t, "the handover", followers[1].Leads)
	})
}
