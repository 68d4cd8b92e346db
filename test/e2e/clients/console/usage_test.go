package console

import (
	"testing"

	"sigrun/test/harness"
)

// seesRow waits for a row in a panel whose text matches a regular expression.
func (p *page) seesRow(panel, pattern string) *page {
	p.t.Helper()
	return p.until(`[...document.querySelectorAll('.panel')].filter((e) => e.ariaLabel === %s)
		.flatMap((e) => [...e.querySelectorAll('tr')])
		.some((row) => new RegExp(%s).test(row.innerText))`, panel, pattern)
}

func TestUsageByDatabaseAndUser(t *testing.T) {
	const name = "<b>é,a=b"
	n, p := openServer(t, "maxmemory 100mb", "database-maxmemory 2 10mb", "database-maxmemory-policy 2 allkeys-lru")
	n.Do("ACL", "SETUSER", name, "on", ">secret", "~*", "+@all")
	n.Do("CONFIG", "SET", "user-maxclients", name+" 500")
	n.Run("SET other 1")
	team := n.Dial()
	team.MustDo("AUTH", name, "secret")
	team.MustDo("SELECT", "2")
	team.MustDo("MSET", "a", "1", "b", "2")
	team.MustDo("MGET", "a", "b", "a", "missing")

	p.visit("overview").seesRow("By database", `^2\s+[\d.]+ K?B of 10 MB\s+allkeys-lru\s+2\s+3\s+75%\s+0$`)
	p.seesRow("By database", `^0\s+[\d.]+ K?B\s+shared\s+1\s`).sees("without a limit of their own")
	p.seesRow("By user", `^`+name+`\s+1 of 500\s+1\s+0\s+[34]\s`).withoutProblems().fits("usage")
	p.clickIn("allkeys-lru", "2").until("location.hash === '#keys?db=2'")
}

func TestNoUsageOfValkey(t *testing.T) {
	needBrowser(t)
	p := start(t, harness.Valkey.Start(t).Addr).open()
	p.visit("overview").sees("Memory accounts").withoutProblems().lacks("By database").lacks("By user")
}
