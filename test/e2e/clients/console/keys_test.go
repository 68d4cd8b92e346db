package console

import (
	"testing"

	"sigrun/test/harness"
)

const searchBox = "Name, prefix or pattern"

func TestChangingTheSearchClosesTheKey(t *testing.T) {
	needBrowser(t)
	f := harness.StartFleet(t, harness.Sigrun, harness.Sigrun)
	f.Primary.Run("MSET first apple second banana")
	f.Converge()
	p := start(t, f.Primary.Addr).open().visit("keys").fill(searchBox, "first").press("\r").sees("apple")
	p.fill(searchBox, "sec").press("\r").lacks("apple")
	for control, value := range map[string]string{
		"Type": "hash", "TTL": "none", "Size": "1024", "Separator": "/", "Database": "1", "Node": f.Replicas[0].Addr,
	} {
		p.key("first").sees("apple").fill(control, value).sees("Choose a key").lacks("apple")
	}
	p.key("first").fill(searchBox, "second").press("\r").sees("banana").click("Edit").fill("Value", "x").save()
	f.Primary.Expect("*2\r\n$5\r\napple\r\n$1\r\nx", "MGET", "first", "second")
}

// seesType waits until the row of a key in a panel shows this type.
func (p *page) seesType(panel, key, kind string) *page {
	p.t.Helper()
	return p.until(`[...document.querySelectorAll(%s)]
		.some((row) => row.cells[0].textContent === %s && row.querySelector('.badge')?.textContent === %s)`,
		`[aria-label="`+panel+`"] tr`, key, kind)
}

func TestKeyRowsShowTheirType(t *testing.T) {
	needBrowser(t)
	c := harness.StartCluster(t, 2, harness.Sigrun, harness.Sigrun)
	first, second := c.Primaries()[0], c.Primaries()[1]
	second.Run("ZADD a 1 m")
	first.Run("HSET {b}:1 f v")
	first.Run("JSON.SET {b}:2 $ 1")
	p := start(t, first.Addr).open().visit("keys").seesType("Prefixes", "a", "sorted set")
	p.click("{b}:{n}").seesType("Prefixes", "{b}:1", "hash").seesType("Prefixes", "{b}:2", "JSON")
	second.Run("SET a replaced")
	p.click("Count again").seesType("Prefixes", "a", "string")
	p.click("a").sees("replaced").click("Close").seesType("Value", "a", "string")
}

// Sigrun counts with PREFIXES. For Valkey, the console counts with SCAN.
func TestTreeKeepsHashTagsWhole(t *testing.T) {
	needBrowser(t)
	for _, kind := range []harness.Kind{harness.Sigrun, harness.Valkey} {
		n := kind.Start(t)
		n.Run("DEBUG POPULATE 30 {portal:co}")
		n.Run("MSET {portal:de}:1 x {portal:de}:2 x {user:1}:cart x {user:2}:cart x")
		p := start(t, n.Addr).open().visit("keys").sees("{portal:de}:{n}", "{user:{n}}:cart").click("{portal:co}:{n}")
		p.click("The largest 10 of 30. Show more").until(`document.querySelectorAll('[aria-level="2"]').length === 30`)
	}
}
