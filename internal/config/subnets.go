package config

import (
	"net/netip"
	"slices"
	"strings"
)

const errSubnet = reason("Invalid IP address or CIDR subnet")

// subnetsKind is a list of subnets and single addresses, with spaces or commas between them: []netip.Prefix.
type subnetsKind struct{}

func (subnetsKind) parse(in input) (stored, error) {
	text := strings.Join(in.words, " ")
	var subnets []netip.Prefix
	for word := range strings.FieldsSeq(strings.ReplaceAll(text, ",", " ")) {
		subnet, err := netip.ParsePrefix(word)
		if !strings.Contains(word, "/") {
			var addr netip.Addr
			addr, err = netip.ParseAddr(word)
			subnet = netip.PrefixFrom(addr, addr.BitLen())
		}
		if err != nil {
			return stored{}, errSubnet
		}
		subnets = append(subnets, subnet)
	}
	return stored{str: text, list: subnets}, nil
}

func (subnetsKind) text(v stored) string { return v.str }

func (subnetsKind) lines(v, def stored) []fileLine { return []fileLine{{quote(v.str), !v.same(def)}} }

// HasPriority reports whether an address is in priority-subnets.
func (s *Store) HasPriority(addr netip.Addr) bool {
	addr = addr.WithZone("").Unmap()
	return slices.ContainsFunc(listOf[[]netip.Prefix](s, PrioritySubnets), func(subnet netip.Prefix) bool {
		return subnet.Contains(addr)
	})
}

// ReservedClients returns how many of maxclients are kept for priority-subnets.
func (s *Store) ReservedClients() int64 {
	if len(listOf[[]netip.Prefix](s, PrioritySubnets)) == 0 {
		return 0
	}
	return s.Int(MaxClientsReserved)
}
