package console

import (
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// securityHeaders go with every response. With Trusted Types, the browser itself refuses to parse a string as HTML.
var securityHeaders = [][2]string{
	{"Content-Security-Policy", "default-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; " +
		"object-src 'none'; require-trusted-types-for 'script'; trusted-types 'none'"},
	{"X-Content-Type-Options", "nosniff"},
	{"Cache-Control", "no-store"},
	{"Referrer-Policy", "same-origin"},
	{"Cross-Origin-Opener-Policy", "same-origin"},
	{"Cross-Origin-Resource-Policy", "same-origin"},
}

// guard refuses the requests that another site, or a way around the proxy, may have caused.
func (o *Options) guard(next http.Handler) http.Handler {
	next = http.NewCrossOriginProtection().Handler(next)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for _, header := range securityHeaders {
			w.Header().Set(header[0], header[1])
		}
		// Prevent DNS rebinding: such a page counts as same-origin, and only the Host header reveals it.
		if host := hostOf(r.Host); !isLoopback(host) && !slices.Contains(o.Hosts, host) {
			http.Error(w, "The console does not know this host name. Add it with --host.",
				http.StatusMisdirectedRequest)
			return
		}
		if peer := peerOf(r); r.TLS == nil && !peer.IsLoopback() && !o.isProxy(peer) {
			http.Error(w, "The console accepts plain HTTP only from its own machine and from --proxy.",
				http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// hostOf returns the host of host[:port] in lower case, without brackets.
func hostOf(hostPort string) string {
	host, _, err := net.SplitHostPort(hostPort)
	if err != nil {
		host = strings.Trim(hostPort, "[]")
	}
	return strings.ToLower(host)
}

func isLoopback(host string) bool {
	addr, _ := netip.ParseAddr(host)
	return host == "localhost" || addr.IsLoopback()
}

func peerOf(r *http.Request) netip.Addr {
	peer, _ := netip.ParseAddrPort(r.RemoteAddr)
	return peer.Addr().Unmap()
}

func (o *Options) isProxy(addr netip.Addr) bool {
	return slices.ContainsFunc(o.Proxies, func(p netip.Prefix) bool { return p.Contains(addr) })
}

// browserOf returns the address that a request comes from. It believes X-Forwarded-For only as far as proxies wrote it.
func (o *Options) browserOf(r *http.Request) netip.Addr {
	addr := peerOf(r)
	hops := strings.Split(strings.Join(r.Header.Values("X-Forwarded-For"), ","), ",")
	for _, hop := range slices.Backward(hops) {
		before, err := netip.ParseAddr(strings.TrimSpace(hop))
		if err != nil || !o.isProxy(addr) {
			break
		}
		addr = before.Unmap()
	}
	return addr
}

// identityOf returns the identity that the SSO proxy has authenticated, or "". It rejects duplicate headers, since one
// could come from the browser.
func (o *Options) identityOf(r *http.Request) string {
	if values := r.Header.Values(o.SSOHeader); len(values) == 1 && o.isProxy(peerOf(r)) {
		return values[0]
	}
	return ""
}
