package sentinel

import (
	"slices"
	"testing"
	"time"

	"sigrun/internal/sentinel/conf"
)

func TestPrimaryWhoseNameResolvesLater(t *testing.T) {
	r, late := newRig(t), &fakeServer{id: "late"}
	policy := conf.Policy{Quorum: 2, DownAfter: 1000, FailoverTimeout: 60_000}
	if err := r.Monitor(conf.Group{Name: "n", Primary: at("late"), Policy: policy}); err != nil {
		t.Fatal(err)
	}
	r.pass(2 * unknownNameLife)
	r.names["late"], r.hosts["::4"] = "::4", late
	r.pass(time.Second)
	r.expect("+sdown -sdown")
}

func TestOldAddressOfANameIsNotDialed(t *testing.T) {
	r := newRig(t)
	r.names["first"], r.hosts["::5"], r.dialed = "::5", r.a, nil
	r.Group("m").primary.disconnect()
	r.pass(time.Second)
	if !slices.Equal(r.dialed, []string{"::5", "::5", "::5"}) {
		t.Errorf("dialed %q, want ::5 three times", r.dialed)
	}
}

func TestNamesThatDoNotResolveAreListed(t *testing.T) {
	r := newRig(t)
	r.a.info = "slave0:ip=replica,port=1,state=online"
	for range 2 {
		r.Hello("peer,1,other,1,m,successor,1,1")
		r.pass(10 * time.Second)
	}
	g := r.file.Groups[0]
	if len(g.Peers) != 1 || !slices.Contains(g.Replicas, at("replica")) || g.ConfigEpoch == 0 {
		t.Errorf("saved group = %+v, want 1 peer, the host replica and a config epoch > 0", g)
	}
	r.expect("+slave +sentinel +config-update-from +switch-master")
}

func TestPeerAsksByAnotherName(t *testing.T) {
	r := newRig(t)
	r.names["alias"] = "::1"
	var given Vote
	for range 2 {
		r.Ask(at("alias"), Vote{"other", 1}, func(_ bool, v Vote) { given = v })
		r.pass(100 * time.Millisecond)
	}
	if given.Leader != "other" {
		t.Errorf("vote = %v, want one for other", given)
	}
}
