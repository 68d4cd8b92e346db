package sentinel

import (
	"slices"
	"testing"
	"time"

	"sigrun/internal/net/resp"
)

// helloOnChannel delivers a hello through the primary's channel, twice.
func (r *rig) helloOnChannel(text string) {
	for range 2 {
		message := resp.Reply{Elems: []resp.Reply{{Text: "message"}, {}, {Text: text}}}
		r.Received(r.Group("m").primary.subscription.id, message)
		r.pass(2 * time.Second)
	}
}

func TestChannelHelloNeedsConfirmation(t *testing.T) {
	for name, c := range map[string]struct {
		named        string
		bFollows     string
		wantAdoption bool
	}{
		"a stranger":                {"::4", "::1 1", false},
		"a replica":                 {"::2", "::1 1", false},
		"a promoted replica":        {"::2", "", true},
		"a stranger with a replica": {"::4", "::4 1", true},
	} {
		r := newRig(t)
		r.b.follows = c.bFollows
		r.pass(time.Second)
		r.helloOnChannel("::7,1,other,1,m," + c.named + ",1,1")
		primary, _ := r.Group("m").Primary()
		adopted := primary == at(c.named)
		if adopted != c.wantAdoption || slices.Contains(r.dialed, "::4") && !adopted {
			t.Errorf("%s: primary %v, dialed %q, want adopted = %v, and no dial of ::4 unless so",
				name, primary, r.dialed, c.wantAdoption)
		}
	}
}

func TestChannelHelloLeavesALivePeerAlone(t *testing.T) {
	r := newRig(t)
	r.hosts["::7"] = &fakeServer{}
	r.helloOnChannel("::7,1,other,0,m,::1,1,0")
	r.helloOnChannel("::8,1,other,0,m,::1,1,0")
	r.helloOnChannel("::7,1,another,0,m,::1,1,0")
	if peers := r.file.Groups[0].Peers; len(peers) != 1 || peers[0].ID != "other" || peers[0].Addr != at("::7") {
		t.Errorf("peers = %v, want only other at ::7", peers)
	}
	r.kill("::7")
	r.helloOnChannel("::8,1,other,0,m,::1,1,0")
	r.expect("+sentinel +sentinel-address-switch")
}

func TestChannelEpochsAreBounded(t *testing.T) {
	r := newRig(t)
	r.helloOnChannel("::7,1,other,7,m,::1,1,0")
	r.helloOnChannel("::7,1,other," + itoa(int64(maxChannelEpoch+1)) + ",m,::1,1,0")
	if r.file.CurrentEpoch != 7 {
		t.Errorf("epoch = %d, want 7", r.file.CurrentEpoch)
	}
}
