package wire

import (
	"bytes"
	"errors"
	"net/netip"
	"strings"

	"sigrun/internal/cluster/topology"
)

// ErrFraming means that the stream is not at the start of a packet, so the link must close.
var ErrFraming = errors.New("bad message length or signature")

// After these errors the link can go on with the next packet.
var (
	errVersion = errors.New("unknown protocol version")
	errType    = errors.New("unknown packet type")
	errLength  = errors.New("the length does not match the content")
	errText    = errors.New("invalid node ID or address")
)

// Length returns the total length of the packet that begins with prefix, or ErrFraming.
func Length(prefix [PrefixLength]byte) (int64, error) {
	length, least := int64(be.Uint32(prefix[4:])), int64(HeaderLength)
	if be.Uint16(prefix[12:])&lightBit != 0 {
		least = PrefixLength
	}
	if string(prefix[:4]) != signature || length < least {
		return 0, ErrFraming
	}
	return length, nil
}

// ValidID reports whether id can name a node or a shard.
func ValidID(id string) bool {
	for i := range len(id) {
		if c := id[i]; (c < '0' || c > '9') && (c < 'a' || c > 'z') {
			return false
		}
	}
	return len(id) == IDLength
}

// ValidText reports whether text can stand in nodes.conf and in a redirection without changing
// how they parse.
func ValidText(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || strings.ContainsRune("\x7f,=@\"'\\", r) })
}

func validIP(ip string) bool { return len(ip) < ipLength && ValidText(ip) }

// reader consumes bytes. Beyond their end it yields zeros, and remembers that.
type reader struct {
	rest  []byte
	short bool
}

func (r *reader) take(n uint64) (b []byte) {
	if n > uint64(len(r.rest)) {
		r.rest, r.short = nil, true
		return nil
	}
	b, r.rest = r.rest[:n:n], r.rest[n:]
	return b
}

func (r *reader) uint(size uint64) (v uint64) {
	for _, b := range r.take(size) {
		v = v<<8 | uint64(b)
	}
	return v
}

func (r *reader) uint16() uint16 { return uint16(r.uint(2)) }

// text reads a field whose text ends at the first zero byte.
func (r *reader) text(size int) string {
	text, _, _ := bytes.Cut(r.take(uint64(size)), []byte{0})
	return string(text)
}

func (r *reader) slots() *topology.SlotSet {
	if b := r.take(uint64(slotsLength)); b != nil {
		return (*topology.SlotSet)(b)
	}
	return nil
}

// Parse parses exactly one packet, which keeps b. It leaves out extensions that are unknown or
// invalid, and all gossip if one entry is invalid.
func Parse(b []byte) (*Packet, error) {
	if len(b) < PrefixLength {
		return nil, ErrFraming
	}
	if length, err := Length([PrefixLength]byte(b)); err != nil || length != int64(len(b)) {
		return nil, ErrFraming
	}
	r := reader{rest: b[8:]}
	if r.uint16() != version {
		return nil, errVersion
	}
	port, kind, gossip := r.uint16(), r.uint16(), r.uint16()
	p := &Packet{Type: Type(kind &^ lightBit), Light: kind&lightBit != 0}
	if p.Type >= Types || p.Light && !p.Type.Publishes() && p.Type != Module {
		return nil, errType
	}
	var extensions uint16
	if !p.Light {
		p.Endpoint.Port = port
		extensions = r.header(&p.Header)
	}
	r.body(p, gossip, extensions)
	switch {
	case r.short || len(r.rest) > 0:
		return nil, errLength
	case !p.Light && !p.Header.valid(), p.Type == Fail && !ValidID(p.Failing), p.Type == Update && !ValidID(p.Claim.ID):
		return nil, errText
	}
	return p, nil
}

func (h *Header) valid() bool {
	return ValidID(h.Sender) && validIP(h.Endpoint.IP) && (h.Primary == "" || ValidID(h.Primary) && h.Primary != h.Sender)
}

func (r *reader) header(h *Header) (extensions uint16) {
	h.CurrentEpoch, h.ConfigEpoch, h.Offset = r.uint(8), r.uint(8), int64(r.uint(8))
	h.Sender, h.Slots, h.Primary, h.Endpoint.IP = r.text(IDLength), r.slots(), r.text(IDLength), r.text(ipLength)
	extensions = r.uint16()
	r.take(reservedLength)
	h.Endpoint.SecondPort, h.Endpoint.BusPort, h.Flags = r.uint16(), r.uint16(), Flags(r.uint16())
	h.Down, h.Marks = r.uint(1) != 0, Marks(r.uint(1))
	r.take(2)
	if h.Marks&Extended == 0 {
		return 0
	}
	return extensions
}

func (r *reader) body(p *Packet, gossip, extensions uint16) {
	switch p.Type {
	case Ping, Pong, Meet:
		p.Gossip = parseGossip(r.take(uint64(gossip) * GossipLength))
		for ; extensions > 0 && !r.short; extensions-- {
			length, kind, _ := r.uint(4), r.uint16(), r.uint16()
			if length == 0 || length%extensionHeader != 0 {
				r.short = true
				return
			}
			p.Extensions.parse(kind, reader{rest: r.take(length - extensionHeader)})
		}
	case Fail:
		p.Failing = r.text(IDLength)
	case Update:
		p.Claim = Claim{Epoch: r.uint(8), ID: r.text(IDLength), Slots: r.slots()}
	case Publish, PublishShard:
		channel, message := r.uint(4), r.uint(4)
		p.Channel, p.Message = r.take(channel), r.take(message)
	case Module: // module ID u64, length u32, type u8, payload
		r.take(8)
		r.take(r.uint(4) + 1)
	}
}

func parseGossip(b []byte) []Gossip {
	r, all := reader{rest: b}, make([]Gossip, len(b)/GossipLength)
	for i := range all {
		g, e := &all[i], &all[i].Endpoint
		g.ID, g.PingSent, g.PongReceived, e.IP = r.text(IDLength), uint32(r.uint(4)), uint32(r.uint(4)), r.text(ipLength)
		e.Port, e.BusPort, g.Flags, e.SecondPort = r.uint16(), r.uint16(), Flags(r.uint16()), r.uint16()
		r.take(2)
		if !ValidID(g.ID) || !validIP(e.IP) {
			return nil
		}
	}
	return all
}

func (e *Extensions) parse(kind uint16, r reader) {
	switch l := &e.Labels; kind {
	case extHostname:
		l.Hostname = r.textIf(ValidText)
	case extName:
		l.Name = r.textIf(ValidText)
	case extZone:
		l.Zone = r.textIf(ValidText)
	case extClientIPv4:
		l.ClientIPv4 = r.textIf(IsIP)
	case extClientIPv6:
		l.ClientIPv6 = r.textIf(IsIP)
	case extClientPort:
		l.ClientPort = int(r.uint16())
	case extClientTLSPort:
		l.ClientTLSPort = int(r.uint16())
	case extShardID:
		e.ShardID = r.textIf(ValidID)
	case extBan:
		if ban := (Ban{r.text(IDLength), r.uint(8)}); ValidID(ban.ID) && !r.short {
			e.Bans = append(e.Bans, ban)
		}
	}
}

// textIf returns the rest as text if that is valid, or else "".
func (r *reader) textIf(valid func(string) bool) string {
	if text := r.text(len(r.rest)); valid(text) {
		return text
	}
	return ""
}

// IsIP reports whether text is an IPv4 or IPv6 address without a zone.
func IsIP(text string) bool {
	a, err := netip.ParseAddr(text)
	return err == nil && a.Zone() == ""
}
