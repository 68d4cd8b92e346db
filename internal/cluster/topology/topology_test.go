package topology

import (
	"testing"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/rng"
)

func TestOwnerMatchesTheSlotsOfTheNodes(t *testing.T) {
	random := rng.New(1)
	nodes := []*Node{{ID: "a"}, {ID: "b"}, {ID: "c"}, {ID: "without slots"}}
	owners := []*Node{nodes[0], nodes[1], nodes[2], nil}
	var want [hashslot.Slots]*Node
	owner := owners[0]
	for slot := range want {
		if random.Uint64n(5) == 0 { // so there are short runs and single slots
			owner = owners[random.Uint64n(uint64(len(owners)))]
		}
		want[slot] = owner
		if owner != nil {
			owner.Slots.Add(slot)
		}
	}

	v := NewView(nodes[3], nodes...)
	for slot := range want {
		if v.Owner(slot) != want[slot] {
			t.Fatalf("slot %d has the wrong owner", slot)
		}
	}
	if !v.ShardSlots().Empty() {
		t.Error("a primary without slots has some")
	}
	v.Myself.Primary = nodes[1]
	if *v.ShardSlots() != nodes[1].Slots {
		t.Error("a replica lacks the slots of its primary")
	}
}

func TestAddressForAClient(t *testing.T) {
	plain := Address{IP: "10.0.0.1", Port: 1, TLSPort: 2}
	announced := plain
	announced.Labels = Labels{Hostname: "h", ClientIPv4: "1.1.1.1", ClientIPv6: "::2", ClientPort: 3, ClientTLSPort: 4}
	for _, c := range []struct {
		address Address
		client  Client
		host    string
		port    int
	}{
		{plain, Client{}, "10.0.0.1", 1},
		{plain, Client{TLS: true, IPv6: true}, "10.0.0.1", 2},
		{plain, Client{Prefers: ByHostname}, "?", 1},
		{announced, Client{}, "1.1.1.1", 3},
		{announced, Client{TLS: true, IPv6: true}, "::2", 4},
		{announced, Client{Prefers: ByHostname}, "h", 3},
		{announced, Client{Prefers: Unknown}, "", 3},
	} {
		if host, port := c.address.HostFor(c.client), c.address.PortFor(c.client); host != c.host || port != c.port {
			t.Errorf("%+v for %+v: got %q, %d, want %q, %d", c.address, c.client, host, port, c.host, c.port)
		}
	}
}

func TestNodesDialTheirOwnAddress(t *testing.T) {
	a := Address{IP: "::1", Port: 1, TLSPort: 2, Labels: Labels{ClientIPv6: "::2", ClientPort: 3}}
	if plain, secure := a.DialAddr(false), a.DialAddr(true); plain != "[::1]:1" || secure != "[::1]:2" {
		t.Errorf("DialAddr = %s plain and %s with TLS, want [::1]:1 and [::1]:2", plain, secure)
	}
}
