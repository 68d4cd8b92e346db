package server

import (
	"regexp"
	"strings"
	"testing"

	"sigrun/internal/net/netio"
	"sigrun/internal/testkit"
)

// submit sends command lines, and returns their client once they have run or it waits.
func (r *slowRig) submit(lines ...string) *testkit.Client {
	r.t.Helper()
	c := r.dial()
	id := c.MustDo("CLIENT", "ID").Text
	send(r.t, c, append(lines, "CLIENT SETNAME done")...)
	isSettled := regexp.MustCompile(` name=done | flags=\w*b`).MatchString
	testkit.Eventually(r.t, "the end of the commands, or a wait", func() bool {
		return isSettled(r.look.Do("CLIENT", "LIST", "ID", id).Text)
	})
	return c
}

// In each case a slow command holds the key "held". SRC and MID stand for keys in two other partitions. Semicolons
// separate the commands of one client, and commas the blocked clients. The last of these must get the element.
func TestBlockedClientIsNotOvertaken(t *testing.T) {
	const move, push, pop = "BLMOVE SRC held LEFT LEFT 0", "RPUSH SRC x", "RPOP SRC"
	for name, c := range map[string]struct{ blocked, write, later, want string }{
		"BLMOVE":     {move, push, pop, "x"},
		"BRPOPLPUSH": {"BRPOPLPUSH SRC held 0", push, "DEL SRC", "x"},
		"BLPOP":      {"BLPOP held SRC 0", push, "BLPOP SRC 0", "SRC x"},
		"BLMPOP":     {"BLMPOP 0 2 SRC held LEFT", push, "MULTI;RPOP SRC;EXEC", "SRC x"},
		"BZPOPMIN":   {"BZPOPMIN SRC held 0", "ZADD SRC 1 x", "ZPOPMIN SRC", "SRC x 1"},
		"XREADGROUP": {
			"XREADGROUP GROUP g first BLOCK 0 STREAMS SRC held > >", "XADD SRC 1 f x",
			"XREADGROUP GROUP g later STREAMS SRC >", "SRC 1-0 f x",
		},
		"transaction":    {move, "MULTI;RPUSH SRC x;EXEC", pop, "x"},
		"rename":         {move, "RPUSH MID x;RENAME MID SRC", pop, "x"},
		"other database": {move, "SELECT 1;RPUSH SRC x;MOVE SRC 0", pop, "x"},
		"chain":          {"BLMOVE SRC MID LEFT LEFT 0,BLMOVE MID held LEFT LEFT 0", push, "RPOP MID", "x"},
		"cycle":          {"BLMOVE SRC MID LEFT LEFT 0,BLMOVE MID SRC LEFT LEFT 0," + move, push, pop, "x"},
	} {
		t.Run(name, func(t *testing.T) {
			r := startSlow(t, netio.DriverAuto, 2)
			src := r.keyApart("src", "held")
			fill := strings.NewReplacer("SRC", src, "MID", r.keyApart("mid", "held", src)).Replace
			if name == "XREADGROUP" {
				r.look.MustDo("XGROUP", "CREATE", src, "g", "$", "MKSTREAM")
				r.look.MustDo("XGROUP", "CREATE", "held", "g", "$", "MKSTREAM")
			}
			var blocked *testkit.Client
			for i, line := range strings.Split(fill(c.blocked), ",") {
				blocked = r.submit(line)
				r.await("blocked_clients", i+1)
			}
			p := r.trap("zunion")
			r.start(p, "ZUNION 1 held")
			r.await("sigrun_slow_commands", 1)
			r.submit(strings.Split(fill(c.write), ";")...)
			r.submit(strings.Split(fill(c.later), ";")...)
			p.letGo()
			receive(t, blocked, fill(c.want))
		})
	}
}

func TestReadsOfAnAwaitedKeyGoOn(t *testing.T) {
	r := startSlow(t, netio.DriverAuto, 1)
	src := r.keyApart("src", "held")
	r.submit("BLMOVE " + src + " held LEFT LEFT 0")
	p := r.trap("zunion")
	r.start(p, "ZUNION 1 held")
	r.look.MustDo("LLEN", src)
	r.look.MustDo("RPUSH", r.keyApart("other", "held"), "x")
}

// A read does not lock the other keys of the blocked clients, but it may be the first to see that a key has expired.
func TestReaderOfSeveralStreamsLearnsOfAnExpiry(t *testing.T) {
	r := startSlow(t, netio.DriverAuto, 1)
	other := r.keyApart("other", "s")
	r.look.MustDo("DEBUG", "SET-ACTIVE-EXPIRE", "0")
	r.look.MustDo("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
	r.look.MustDo("XGROUP", "CREATE", other, "g", "$", "MKSTREAM")
	reader := r.submit("XREADGROUP GROUP g c BLOCK 0 STREAMS s " + other + " > >")
	r.look.MustDo("PEXPIRE", "s", "50")
	testkit.Eventually(t, "the expiry", func() bool { return r.look.MustDo("EXISTS", "s").Int() == 0 })
	if got, err := reader.Receive(); err != nil || !got.IsError() {
		t.Errorf("got %q and %v, want an error", got.Raw, err)
	}
}
