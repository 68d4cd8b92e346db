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
	shortest := int64(HeaderLength)
	if be.Uint16(prefix[typeAt:])&lightBit != 0 {
		shortest = PrefixLength
	}
	length := int64(be.Uint32(prefix[lengthAt:]))
	if string(prefix[:len(signature)]) != signature || length < shortest {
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
	const special = "\x7f,=@\"'\\"
	return !strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || strings.ContainsRune(special, r) })
}

func validIP(ip string) bool { return len(ip) < ipLength && ValidText(ip) }

// reader consumes bytes. Beyond their end it yields zeros, and remembers that.
type reader struct {
	rest  []byte
	short bool
}

func (r *reader) take(n uint64) (b []byte) {
	if n > uint64(len(r.rest)) {
		r.rest = nil
		r.short = true
		return nil
	}
	b, r.rest = r.rest[:n:n], r.rest[n:]
	return b
}

// uint reads a number of size bytes.
func (r *reader) uint(size uint64) (v uint64) {
	for _, b := range r.take(size) {
		v = v<<8 | uint64(b)
	}
	return v
}

func (r *reader) uint8() uint8   { return uint8(r.uint(1)) }
func (r *reader) uint16() uint16 { return uint16(r.uint(2)) }
func (r *reader) uint32() uint32 { return uint32(r.uint(4)) }
func (r *reader) uint64() uint64 { return r.uint(8) }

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

// Parse parses exactly one packet. The result refers to b. It drops extensions that are unknown or invalid, and all
// gossip if one entry is invalid.
func Parse(b []byte) (*Packet, error) {
	if len(b) < PrefixLength {
		return nil, ErrFraming
	}
	if length, err := Length([PrefixLength]byte(b)); err != nil || length != int64(len(b)) {
		return nil, ErrFraming
	}

	r := reader{rest: b[versionAt:]}
	if r.uint16() != version {
		return nil, errVersion
	}
	port := r.uint16()
	kind := r.uint16()
	gossipCount := r.uint16()

	p := &Packet{Type: Type(kind &^ lightBit), Light: kind&lightBit != 0}
	mayBeLight := p.Type.Publishes() || p.Type == Module
	if p.Type >= Types || p.Light && !mayBeLight {
		return nil, errType
	}

	var extensionCount uint16
	if !p.Light {
		p.Endpoint.Port = port
		extensionCount = r.header(&p.Header)
	}
	r.body(p, gossipCount, extensionCount)
	switch {
	case r.short || len(r.rest) > 0:
		return nil, errLength
	case !p.validText():
		return nil, errText
	}
	return p, nil
}

// validText checks the IDs and the address without which p makes no sense.
func (p *Packet) validText() bool {
	switch {
	case p.Light:
		return true
	case p.Type == Fail && !ValidID(p.Failing), p.Type == Update && !ValidID(p.Claim.ID):
		return false
	}
	validPrimary := p.Primary == "" || ValidID(p.Primary) && p.Primary != p.Sender
	return validPrimary && ValidID(p.Sender) && validIP(p.Endpoint.IP)
}

func (r *reader) header(h *Header) (extensionCount uint16) {
	h.CurrentEpoch = r.uint64()
	h.ConfigEpoch = r.uint64()
	h.Offset = int64(r.uint64())
	h.Sender = r.text(IDLength)
	h.Slots = r.slots()
	h.Primary = r.text(IDLength)
	h.Endpoint.IP = r.text(ipLength)
	extensionCount = r.uint16()
	r.take(reservedLength)
	h.Endpoint.SecondPort = r.uint16()
	h.Endpoint.BusPort = r.uint16()
	h.Flags = Flags(r.uint16())
	h.Down = r.uint8() != 0
	h.Marks = Marks(r.uint8())
	r.uint16() // unused marks

	if h.Marks&Extended == 0 {
		return 0 // to an older node, the count is reserved space
	}
	return extensionCount
}

func (r *reader) body(p *Packet, gossipCount, extensionCount uint16) {
	switch p.Type {
	case Ping, Pong, Meet:
		p.Gossip = parseGossip(r.take(uint64(gossipCount) * GossipLength))
		r.extensions(&p.Extensions, extensionCount)
	case Fail:
		p.Failing = r.text(IDLength)
	case Update:
		p.Claim.Epoch = r.uint64()
		p.Claim.ID = r.text(IDLength)
		p.Claim.Slots = r.slots()
	case Publish, PublishShard:
		channelLength := r.uint32()
		messageLength := r.uint32()
		p.Channel = r.take(uint64(channelLength))
		p.Message = r.take(uint64(messageLength))
	case Module:
		r.take(moduleIDLength)
		payloadLength := r.uint32()
		r.uint8() // the module's own type
		r.take(uint64(payloadLength))
	}
}

// parseGossip returns nil if an entry is invalid.
func parseGossip(b []byte) []Gossip {
	r := reader{rest: b}
	all := make([]Gossip, len(b)/GossipLength)
	for i := range all {
		g := &all[i]
		g.ID = r.text(IDLength)
		g.PingSent = r.uint32()
		g.PongReceived = r.uint32()
		g.Endpoint.IP = r.text(ipLength)
		g.Endpoint.Port = r.uint16()
		g.Endpoint.BusPort = r.uint16()
		g.Flags = Flags(r.uint16())
		g.Endpoint.SecondPort = r.uint16()
		r.uint16() // unused
		if !ValidID(g.ID) || !validIP(g.Endpoint.IP) {
			return nil
		}
	}
	return all
}

func (r *reader) extensions(e *Extensions, count uint16) {
	for ; count > 0 && !r.short; count-- {
		length := r.uint32()
		kind := r.uint16()
		r.uint16() // unused
		if length == 0 || length%extensionHeader != 0 {
			r.short = true
			return
		}
		data := r.take(uint64(length - extensionHeader))
		e.parse(kind, reader{rest: data})
	}
}

// parse reads the data of one extension. It ignores an unknown kind.
func (e *Extensions) parse(kind uint16, r reader) {
	l := &e.Labels
	switch kind {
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
	case extPriority:
		e.Priority = r.uint32()
	case extBan:
		var ban Ban
		ban.ID = r.text(IDLength)
		ban.Seconds = r.uint64()
		if ValidID(ban.ID) && !r.short {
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
