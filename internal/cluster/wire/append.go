package wire

import "encoding/binary"

var be = binary.BigEndian

// Append appends the bytes of p to dst. p is not of type Module, and shorter than 4 GB.
func Append(dst []byte, p *Packet) []byte {
	start := len(dst)
	kind := uint16(p.Type)
	if p.Light {
		kind |= lightBit
	}
	dst = append(dst, signature...)
	dst = be.AppendUint32(dst, 0) // placeholder for the length, filled in below
	dst = appendUint16s(dst, version, p.Endpoint.Port, kind, uint16(len(p.Gossip)))

	extensions := encodeExtensions(&p.Extensions)
	if !p.Light {
		dst = appendHeader(dst, &p.Header, extensions.count)
	}

	switch p.Type {
	case Ping, Pong, Meet:
		for i := range p.Gossip {
			dst = appendGossip(dst, &p.Gossip[i])
		}
		dst = append(dst, extensions.bytes...)
	case Fail:
		dst = appendPadded(dst, p.Failing, IDLength)
	case Update:
		dst = be.AppendUint64(dst, p.Claim.Epoch)
		dst = appendPadded(dst, p.Claim.ID, IDLength)
		dst = append(dst, p.Claim.Slots[:]...)
	case Publish, PublishShard:
		dst = be.AppendUint32(dst, uint32(len(p.Channel)))
		dst = be.AppendUint32(dst, uint32(len(p.Message)))
		dst = append(dst, p.Channel...)
		dst = append(dst, p.Message...)
	}

	be.PutUint32(dst[start+lengthAt:], uint32(len(dst)-start))
	return dst
}

// appendPadded appends exactly size bytes: text, and then zeros.
func appendPadded(dst []byte, text string, size int) []byte {
	dst = append(dst, make([]byte, size)...)
	copy(dst[len(dst)-size:], text)
	return dst
}

func appendUint16s(dst []byte, values ...uint16) []byte {
	for _, v := range values {
		dst = be.AppendUint16(dst, v)
	}
	return dst
}

func appendHeader(dst []byte, h *Header, extensions uint16) []byte {
	dst = be.AppendUint64(dst, h.CurrentEpoch)
	dst = be.AppendUint64(dst, h.ConfigEpoch)
	dst = be.AppendUint64(dst, uint64(h.Offset))
	dst = appendPadded(dst, h.Sender, IDLength)
	dst = append(dst, h.Slots[:]...)
	dst = appendPadded(dst, h.Primary, IDLength)
	dst = appendPadded(dst, h.Endpoint.IP, ipLength)
	dst = appendUint16s(dst, extensions)
	dst = appendPadded(dst, "", reservedLength)
	dst = appendUint16s(dst, h.Endpoint.SecondPort, h.Endpoint.BusPort, uint16(h.Flags))

	down := byte(0)
	if h.Down {
		down = 1
	}
	return append(dst, down, byte(h.Marks), 0, 0) // two bytes of marks are unused
}

func appendGossip(dst []byte, g *Gossip) []byte {
	dst = appendPadded(dst, g.ID, IDLength)
	dst = be.AppendUint32(dst, g.PingSent)
	dst = be.AppendUint32(dst, g.PongReceived)
	dst = appendPadded(dst, g.Endpoint.IP, ipLength)
	return appendUint16s(dst, g.Endpoint.Port, g.Endpoint.BusPort, uint16(g.Flags), g.Endpoint.SecondPort, 0)
}

// extensionList is encoded extensions. Each has a length u32, a type u16, two unused bytes,
// and its padded data.
type extensionList struct {
	bytes []byte
	count uint16
}

func encodeExtensions(e *Extensions) (l extensionList) {
	l.addText(extHostname, e.Labels.Hostname)
	l.addText(extName, e.Labels.Name)
	l.addText(extClientIPv4, e.Labels.ClientIPv4)
	l.addText(extClientIPv6, e.Labels.ClientIPv6)
	l.addPort(extClientPort, e.Labels.ClientPort)
	l.addPort(extClientTLSPort, e.Labels.ClientTLSPort)
	l.addText(extZone, e.Labels.Zone)
	for _, ban := range e.Bans {
		data := be.AppendUint64([]byte(ban.ID), ban.Seconds)
		l.add(extBan, string(data))
	}
	if e.ShardID != "" {
		l.add(extShardID, e.ShardID)
	}
	if e.Priority != 0 {
		l.add(extPriority, string(be.AppendUint32(nil, e.Priority)))
	}
	return l
}

func (l *extensionList) add(kind uint16, data string) {
	padded := (len(data) + extensionHeader - 1) &^ (extensionHeader - 1)
	l.bytes = be.AppendUint32(l.bytes, uint32(extensionHeader+padded))
	l.bytes = appendUint16s(l.bytes, kind, 0)
	l.bytes = appendPadded(l.bytes, data, padded)
	l.count++
}

func (l *extensionList) addText(kind uint16, text string) {
	if text != "" {
		l.add(kind, text+"\x00")
	}
}

func (l *extensionList) addPort(kind uint16, port int) {
	if port != 0 {
		l.add(kind, string(appendUint16s(nil, uint16(port))))
	}
}
