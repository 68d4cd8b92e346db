package replication

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/harness/workload"
)

// withProbes returns the setting that makes a server answer probes.
func withProbes(t *testing.T) string { return "metrics-port " + harness.FreePort(t) }

// awaitProbe waits until the body of /readyz contains text, which is "ok" or a reason.
func (in *instance) awaitProbe(text string) {
	in.t.Helper()
	url := "http://" + harness.Host + ":" + in.Do("CONFIG", "GET", "metrics-port").Elems[1].Text + "/readyz"
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	harness.Await(in.t, "/readyz to say "+text, func() bool {
		response, err := client.Get(url)
		testkit.NoError(in.t, err)
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		testkit.NoError(in.t, err)
		return strings.Contains(string(body), text) && (response.StatusCode == http.StatusOK) == (text == "ok")
	})
}

func probedPair(t *testing.T) *pair {
	p := &pair{primary: start(t), replica: start(t, withProbes(t)), load: workload.New(t)}
	p.proxy = harness.NewProxy(t, p.primary.Addr)
	p.write()
	return p
}

func TestReadinessOfAReplica(t *testing.T) {
	t.Parallel()
	p := probedPair(t)
	p.replica.awaitProbe("ok")

	p.proxy.Hold()
	p.follow()
	p.replica.awaitProbe("no copy")
	p.proxy.Release()
	p.converge(1)
	p.replica.awaitProbe("ok")

	p.proxy.Hold()
	p.proxy.Cut()
	p.replica.AwaitField("master_link_status", "down")
	p.replica.awaitProbe("ok")
	p.replica.set("replica-serve-stale-data", "no")
	p.replica.awaitProbe("link to the primary is down")

	p.replica.set("replica-serve-stale-data", "yes")
	p.replica.Do("SAVE")
	p.replica.close()
	p.replica.run(replicaOf(p.proxy.Port))
	p.replica.awaitProbe("ok")
}

func TestEmptyReplicaSaysThatItLoads(t *testing.T) {
	t.Parallel()
	p := probedPair(t)
	p.stallInSnapshot(3)
	p.replica.AwaitField("loading", "1")
	p.replica.Expect("-LOADING", "PING")
	p.replica.Expect("-LOADING", "GET", "n")
	p.replica.ExpectNumber("async_loading", 0)
	p.replica.awaitProbe("loading")

	p.replica.Do("REPLICAOF", "NO", "ONE")
	p.replica.AwaitField("loading", "0")
	p.replica.Expect("+OK", "SET", "k", "v")
	p.replica.awaitProbe("ok")
}

func TestReadyWhileOnlyWritesFail(t *testing.T) {
	t.Parallel()
	in := start(t, withProbes(t), "save 3600 1")
	in.diskFull.Store(true)
	in.Do("BGSAVE")
	writer := in.Dial()
	harness.Await(t, "writes to be refused", func() bool { return writer.Do("SET", "k", "v").IsError() })
	in.awaitProbe("ok")
	in.diskFull.Store(false)
}
