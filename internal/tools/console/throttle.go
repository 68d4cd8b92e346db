package console

import (
	"maps"
	"net/netip"
	"sync"
	"time"

	"sigrun/internal/base/clock"
)

const (
	// An address may fail loginBurst logins at once, and then one in each loginInterval.
	loginBurst    = 5
	loginInterval = 10 * time.Second
	// maxThrottled is how many addresses are told apart. Any further ones share one allowance.
	maxThrottled = 10_000
)

// throttle limits failed logins, by the generic cell rate algorithm. It is safe for concurrent use. The zero value is
// ready.
type throttle struct {
	mu      sync.Mutex
	paidOff map[netip.Prefix]clock.Mono // when an address has its whole burst again
}

// charge counts a login before it is tried, so that parallel attempts gain nothing. It returns how long the address
// has to wait, or else a function that takes the charge back.
func (t *throttle) charge(addr netip.Addr, now clock.Mono) (wait time.Duration, refund func()) {
	network, _ := addr.Prefix(min(addr.BitLen(), 64)) // an IPv6 host typically owns a whole /64
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.paidOff == nil {
		t.paidOff = map[netip.Prefix]clock.Mono{}
	}
	if _, known := t.paidOff[network]; !known && len(t.paidOff) >= maxThrottled {
		network = netip.Prefix{}
	}
	paidOff := max(t.paidOff[network], now).Add(loginInterval)
	if wait := paidOff.Sub(now) - loginBurst*loginInterval; wait > 0 {
		return wait, nil
	}
	t.paidOff[network] = paidOff
	return 0, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.paidOff[network] = t.paidOff[network].Add(-loginInterval)
	}
}

// expire forgets the addresses that have their whole burst.
func (t *throttle) expire(now clock.Mono) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.paidOff, func(_ netip.Prefix, paidOff clock.Mono) bool { return paidOff <= now })
}
