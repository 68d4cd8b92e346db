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
