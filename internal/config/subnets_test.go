package config

import (
	"net/netip"
	"testing"
)

func TestPrioritySubnets(t *testing.T) {
	s := New(Options{})
	set := func(value string) error { return s.Set([]Pair{{"priority-subnets", value}}, Caller{}) }
	const list = "10.1.2.3/16, 192.0.2.7,fe80::/64 ::1"
	if err := set(list); err != nil || s.Text(PrioritySubnets) != list {
		t.Fatalf("%q gives %q and %v", list, s.Text(PrioritySubnets), err)
	}
	for _, wrong := range []string{"localhost", "10.0.0.0/33", "10.0.0/8", "::1 /8"} {
		if set(wrong) == nil {
			t.Errorf("%q is accepted", wrong)
		}
	}
	for text, want := range map[string]bool{
		"10.1.200.1": true, "10.2.0.1": false, "::ffff:10.1.0.1": true, "192.0.2.7": true, "192.0.2.6": false,
		"fe80::1%eth0": true, "::1": true, "127.0.0.1": false, "a Unix socket": false,
	} {
		addr, _ := netip.ParseAddr(text)
		if got := s.HasPriority(addr); got != want {
			t.Errorf("%s has priority: %v, want %v", text, got, want)
		}
	}
}
