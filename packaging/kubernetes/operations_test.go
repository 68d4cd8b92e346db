//go:build kubernetes

package kubernetes

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestUpgrade(t *testing.T) {
	t.Parallel()
	for name, setup := range map[string]struct{ values, port string }{
		"replicated": {replicated, port},
		"group":      {group, localPort},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := install(t, previousChart, setup.values, previousImage)
			const image = ".status.containerStatuses[0].imageID"
			old := r.get("pod/"+pod(0), image)
			w := r.startWrites()
			r.deploy(currentChart, setup.values)
			r.awaitReady()
			w.verify(setup.port)
			for _, pod := range r.pods() {
				if r.get("pod/"+pod, image) == old {
					t.Errorf("%s still runs the previous image", pod)
				}
			}
		})
	}
}

// The first pod is the hardest case, because it founded the group when it last had an empty volume.
func TestLostVolume(t *testing.T) {
	t.Parallel()
	r := install(t, currentChart, group)
	w := r.startWrites()
	r.awaitGroup(3)
	r.loseVolume(pod(0))
	r.awaitGroup(3)
	r.loseVolume(r.leader())
	r.awaitGroup(3)
	w.verify(localPort)
}

func TestResize(t *testing.T) {
	t.Parallel()
	r := install(t, currentChart, group)
	host := func(i int) string { return fmt.Sprintf("%s.%s.svc", pod(i), r.name) }

	w := r.startWrites()
	r.deploy(currentChart, group, "quorum.members=5")
	for _, i := range []int{3, 4} {
		r.await("OK", func() string { return r.cli("QUORUM", "ADD", host(i)+port) })
		r.awaitGroup(i + 1)
	}
	r.awaitReady()

	// Put the leader on a pod that will go, so that shrinking needs every step of the procedure.
	r.moveLeader(host(4))
	r.moveLeader(host(0))
	for _, i := range []int{4, 3} {
		r.await("OK", func() string { return r.cli("QUORUM", "REMOVE", host(i)+port) })
		r.awaitGroup(i)
	}
	r.deploy(currentChart, group)
	r.delete("pvc", "data-"+pod(3), "data-"+pod(4))

	r.delete("pod", r.leader())
	r.awaitReady()
	r.awaitGroup(3)
	w.verify(localPort)
}

func (r *release) moveLeader(host string) {
	r.Helper()
	r.awaitTrue(host+" leads", func() bool {
		r.cli("FAILOVER", "TO", host, "6379")
		return strings.HasPrefix(host, r.leader()+".")
	})
}

func TestServerIntoGroup(t *testing.T) {
	t.Parallel()
	r := install(t, currentChart, single)
	w := r.startWrites()
	r.deploy(currentChart, group)
	for _, i := range []int{1, 2} {
		r.await("Running", func() string { return r.tryKubectl("get", "pod", pod(i)) })
	}
	r.delete("pod", pod(0))
	r.awaitReady()
	r.awaitGroup(3)
	w.verify(localPort)
}

// New pods get new IP addresses, and the members must find each other without waiting for cached DNS answers to expire.
// This test measures time, so it runs alone.
func TestAllPodsDeleted(t *testing.T) {
	const limit = 15 * time.Second // half the lifetime of a cached answer
	r := install(t, currentChart, group)
	var pauses []time.Duration
	for range 3 {
		r.awaitGroup(3)
		r.awaitReply("OK", r.address(service), "SET", "writes", "")
		w := r.startWrites()
		r.delete("pods", servers)
		r.awaitReady()
		w.verify(localPort)
		pauses = append(pauses, w.longestPause)
	}
	slices.Sort(pauses)
	if median := pauses[1]; median > limit {
		t.Errorf("writes paused for %v, want a median of at most %v", pauses, limit)
	}
}
