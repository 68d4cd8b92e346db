package console

import (
	"slices"
	"testing"
)

func TestAddingStreamEntries(t *testing.T) {
	n, p := openServer(t)
	expectLast := func(want ...string) {
		t.Helper()
		entry := n.Run("XREVRANGE orders + - COUNT 1").Elems[0]
		if got := append([]string{entry.Elems[0].Text}, entry.Elems[1].Texts()...); !slices.Equal(got, want) {
			t.Errorf("the last entry is %q, want %q", got, want)
		}
	}
	p.visit("keys").click("New key").fill("Name", "orders").fill("Type", "stream").fill("ID", "5-1")
	p.fill("Field 1", "item").fill("Value 1", "tea").click("Add field").press("city\tOslo").save()
	expectLast("5-1", "item", "tea", "city", "Oslo")

	p.click("Add").fill("Field 1", "unwanted").click("Add field").sees("Every field needs a name")
	p.press("a\t1").click("Add field").press("b").click("Remove field").sees(`XADD orders * a 1 b ""`)
	p.fill("ID", "soon").sees("ID must be").fill("ID", "4-0").submit().sees("equal or smaller")
	p.fill("ID", "5-*").save()
	expectLast("5-2", "a", "1", "b", "")
}

func TestNewKeyAsksForWhatItsTypeNeeds(t *testing.T) {
	n, p := openServer(t)
	for kind, c := range map[string]struct {
		fields []string
		read   string
	}{
		"string":     {[]string{"Value"}, "GET k"},
		"hash":       {[]string{"Field 1", "Value 1"}, "HGET k 77"},
		"list":       {[]string{"Value"}, "LINDEX k 0"},
		"set":        {[]string{"Member"}, "SRANDMEMBER k"},
		"sorted set": {[]string{"Score", "Member"}, "ZSCORE k 77"},
		"JSON":       {[]string{"JSON"}, "JSON.GET k"},
	} {
		n.Run("DEL k")
		p.visit("keys").click("New key").fill("Name", "k").fill("Type", kind)
		for _, field := range c.fields {
			p.fill(field, "77")
		}
		p.save()
		n.AwaitReply(c.read, "77")
	}
}
