package client

import (
	"crypto/tls"
	"strings"
	"testing"
)

func TestNamesOfADiscoveredServer(t *testing.T) {
	for _, c := range []struct{ sni, seed, addr, announced, want string }{
		{"", "seed", "node:1", "announced", "announced node seed"},
		{"", "seed", "node:1", "", "node seed"},
		{"", "seed", "10.0.0.2:1", "", "seed 10.0.0.2"},
		{"", "10.0.0.1", "10.0.0.2:1", "", "10.0.0.2"},
		{"given", "seed", "node:1", "announced", "given announced"},
	} {
		seed := Endpoint{Addr: c.seed + ":1", TLS: &tls.Config{ServerName: c.sni}}
		e := seed.At("earlier:1").At(c.addr)
		e.Announced = c.announced
		if got := strings.Join(e.names(), " "); got != c.want {
			t.Errorf("%+v: names = %q, want %q", c, got, c.want)
		}
		if sent := e.TLSConfig().ServerName; sent != e.names()[0] || seed.TLS.ServerName != c.sni {
			t.Errorf("%+v: got SNI %q and the seed's %q, want the first name and no change",
				c, sent, seed.TLS.ServerName)
		}
	}
}
