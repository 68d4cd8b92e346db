package bulk

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/shared/gateway"
	"sigrun/test/harness"
)

var everything = Selection{All: true}

func jobAs(t *testing.T, e client.Endpoint, s Selection) *Job {
	return &Job{Server: e, Selection: s}
}

func jobOn(t *testing.T, n *harness.Node, s Selection) *Job {
	return jobAs(t, client.Endpoint{Addr: n.Addr}, s)
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got the error %v, want %q", err, text)
	}
}

func want[T comparable](t *testing.T, what string, got, wanted T) {
	t.Helper()
	if got != wanted {
		t.Errorf("%s: got %.500s, want %.500s", what, fmt.Sprint(got), fmt.Sprint(wanted))
	}
}

func TestSelection(t *testing.T) {
	n := harness.Valkey.OrSigrun().Start(t)
	names := strings.Fields(`a* a*b a? a[b] a\b ab big set ttl u:1 u:1:x u:2:y u:me:x`)
	for deleted, s := range map[string]Selection{
		"a* a*b":      {Prefix: "a*"},
		"a?":          {Prefix: "a?"},
		"a[b]":        {Prefix: "a[b]"},
		`a\b`:         {Prefix: `a\`},
		"a* a? ab":    {Filter: Filter{Match: "a?"}},
		"u:1:x u:2:y": {Folder: "u:{n}:"},
		"u:1":         {Folder: "u:{n}"},
		"u:1:x":       {Folder: "u:{n}:", Filter: Filter{Match: "*x"}},
		"set":         {Filter: Filter{Type: "SET"}},
		"big":         {Filter: Filter{MinMemory: 2000}},
		"":            {Prefix: "ttl", Filter: Filter{NoTTL: true}},
	} {
		for _, name := range names {
			n.Do("SET", name, "v")
		}
		n.Do("SET", "big", testkit.Noise(1, 4000))
		n.Run("EXPIRE ttl 10000")
		n.Run("DEL set")
		n.Run("SADD set v")

		s.Separator = ":"
		job := jobOn(t, n, s)
		testkit.NoError(t, job.Delete(t.Context()))
		exists := func(name string) bool { return n.Do("EXISTS", name).Int() == 1 }
		gone := slices.DeleteFunc(slices.Clone(names), exists)
		want(t, "deleted", strings.Join(gone, " "), deleted)
		want(t, "reported", job.Report.Done.Keys, int64(len(gone)))
	}
}

func TestFolderSelectsWhatTheTreeCounts(t *testing.T) {
	n := harness.Sigrun.Start(t)
	names := strings.Fields(`u u: u:: :u u:1 u:1: u:1:a u:22:a u:me:a u:{1}:a u:{n}:a job123 job:x u:deadbeef01:a u*:a
		{a:b}:c {a:b}:d {a:1}:c {a:c {}:a a:b:c:d:e:f:g a:b:c:d:e:f:h:i`)
	for _, name := range append(names, "", "\xff:1", "u:"+strings.Repeat("x", 600)+":a") {
		n.Do("SET", name, "v")
	}
	rows, _ := n.Run("PREFIXES DEPTH 6 COUNT 1000 TIMEOUT 60000").Get("prefixes")
	want(t, "the tree has rows", len(rows.Elems) > 20, true)
	for _, row := range rows.Elems {
		prefix, _ := row.Get("prefix")
		count, _ := row.Get("keys")
		job := jobOn(t, n, Selection{Folder: gateway.Bytes(prefix.Text), Filter: Filter{Separator: ":"}})
		testkit.NoError(t, job.Count(t.Context()))
		want(t, prefix.Text, job.Report.Done.Keys, count.Int())
	}
}

func TestAccidentsChangeNothing(t *testing.T) {
	n, ctx := harness.Sigrun.Start(t), t.Context()
	n.Run("SET a:b v")
	wantError(t, jobOn(t, n, Selection{}).Delete(ctx), "every key")
	wantError(t, jobOn(t, n, Selection{Filter: Filter{Match: "**"}}).Delete(ctx), "every key")
	wantError(t, jobOn(t, n, Selection{Folder: "{other}:", Filter: Filter{Separator: ":"}}).Delete(ctx), "not fit")
	wantError(t, jobOn(t, n, everything).Expire(ctx, 0), "positive")
	wantError(t, jobOn(t, n, everything).Expire(ctx, 1<<62), "invalid expire time")
	n.Expect(":-1", "TTL", "a:b")
}

func TestStopReportsExactly(t *testing.T) {
	n := harness.Sigrun.Start(t)
	n.Run("DEBUG POPULATE 2000")
	stopping := func() (*Job, context.Context) {
		ctx, stop := context.WithCancel(t.Context())
		job := jobOn(t, n, everything)
		job.Progress = stop
		return job, ctx
	}
	var file strings.Builder
	job, ctx := stopping()
	wantError(t, job.Export(ctx, &file), "canceled")
	wantError(t, jobOn(t, n, everything).Check(t.Context(), strings.NewReader(file.String())), "incomplete")

	// The stop comes while the server holds a batch.
	n.Run("CLIENT PAUSE 600000 WRITE")
	job, ctx = stopping()
	ended := make(chan error)
	go func() { ended <- job.Delete(ctx) }()
	n.AwaitField("blocked_clients", "1")
	job.Progress()
	n.Run("CLIENT UNPAUSE")
	want(t, "stopped", errors.Is(<-ended, context.Canceled), true)
	left := n.Run("DBSIZE").Int()
	want(t, "stopped midway", 0 < left && left < 2000, true)
	want(t, "reported", job.Report.Done.Keys, 2000-left)
}

func TestACL(t *testing.T) {
	for _, kind := range []harness.Kind{harness.Sigrun, harness.Valkey, harness.Redis70} {
		t.Run(kind.Name, func(t *testing.T) {
			n := kind.Start(t)
			n.Run("MSET own v readable v writable v secret v")
			n.Run("ACL SETUSER app on >pw +@all -@admin -memory -expire ~own %%R~readable %%W~writable")
			app := client.Endpoint{Addr: n.Addr, User: "app", Password: "pw"}
			wantError(t, jobAs(t, app, everything).Expire(t.Context(), 100), "NOPERM")
			wantError(t, jobAs(t, app, Selection{Filter: Filter{MinMemory: 1}}).Count(t.Context()), "NOPERM")

			job := jobAs(t, app, everything)
			wantError(t, job.Delete(t.Context()), "refused")
			want(t, "report", fmt.Sprint(job.Report),
				"{{1 [own]} map[no read permission:{2 []} no write permission:{1 [readable]}] 1}")
			n.Expect(":3", "DBSIZE")
		})
	}
}

// passThrough imports 1,000 keys through a node, exports them again, and deletes them.
func passThrough(t *testing.T, via *harness.Node) {
	source := harness.Sigrun.Start(t)
	source.Run("DEBUG POPULATE 1000")
	digest := source.Digest()
	importAll(t, via, exportAll(t, source), false)
	source.Run("FLUSHALL")
	importAll(t, source, exportAll(t, via), false)
	want(t, "digest", source.Digest(), digest)

	job := jobOn(t, via, Selection{Prefix: "key:"})
	testkit.NoError(t, job.Delete(t.Context()))
	want(t, "deleted", job.Report.Done.Keys, 1000)
	via.Expect(":0", "DBSIZE")
}

func TestQuorumGroup(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for _, k := range []harness.Kind{harness.Sigrun, harness.Sigrun.With("cluster-enabled yes")} {
		passThrough(t, harness.StartGroup(t, k, k, k).Followers()[0].Public)
	}
}

func TestCluster(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 2, harness.Sigrun, harness.Valkey.OrSigrun())
	first, second := c.Nodes[0], c.Nodes[1]
	passThrough(t, first)
	secondID := second.Run("CLUSTER MYID").Text

	first.Run("CLUSTER SETSLOT 0 MIGRATING %s", secondID)
	wantError(t, jobOn(t, second, everything).Count(t.Context()), "is moving slot")
	first.Run("CLUSTER SETSLOT 0 STABLE")

	job := jobOn(t, second, everything)
	job.Progress = func() { second.Run("CLUSTER SETSLOT 0 NODE %s", secondID) }
	wantError(t, job.Count(t.Context()), "slots moved")
	want(t, "shards", job.Report.Shards, 2)

	first.Run("ACL SETUSER app on >pw +@all -cluster ~*")
	app := client.Endpoint{Addr: first.Addr, User: "app", Password: "pw"}
	wantError(t, jobAs(t, app, everything).Count(t.Context()), "cannot list the nodes")

	first.Run("SET b v")
	second.Kill()
	wantError(t, jobOn(t, first, everything).Delete(t.Context()), second.Addr)
	first.Expect(":1", "DBSIZE")
}

func TestLostConnectionIsAnError(t *testing.T) {
	n := harness.Sigrun.Start(t)
	n.Run("DEBUG POPULATE 2000")
	job := jobOn(t, n, everything)
	job.Progress = func() { n.Run("CLIENT KILL TYPE normal") }
	wantError(t, job.Count(t.Context()), n.Addr)
}
