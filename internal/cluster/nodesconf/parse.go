package nodesconf

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/cluster/wire"
)

// BusPortOffset is how far the bus port lies above the clients' port, unless it is given.
const BusPortOffset = 10000

// Parse reads a file in which exactly one node is flagged as myself. Otherwise it checks only
// the syntax, so the lines may contradict each other. tls says that an address with just one
// port names the TLS port. An error names the line.
func Parse(text string, tls bool) (*File, error) {
	f := &File{}
	ownLines := 0
	for i, line := range strings.Split(text, "\n") {
		p := parser{tls: tls}
		switch words := strings.FieldsFunc(line, isBlank); {
		case len(words) == 0:
		case words[0] == "vars":
			p.vars(f, words[1:])
		case len(words) < fixedWords:
			p.err = errors.New("too few fields")
		default:
			n := p.node(words)
			f.Nodes = append(f.Nodes, n)
			if n.Flags.Any(wire.Myself) {
				ownLines++
			}
		}
		if p.err != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, p.err)
		}
	}
	if ownLines != 1 {
		return nil, fmt.Errorf("%d lines have the flag myself", ownLines)
	}
	return f, nil
}

// isBlank reports whether r separates words. Non-ASCII spaces don't, because a node name may contain them.
func isBlank(r rune) bool { return r <= ' ' }

// The words of a node's line. Its slots follow them.
const (
	idWord = iota
	addressWord
	flagsWord
	primaryWord
	pingWord
	pongWord
	epochWord
	linkWord
	fixedWords
)

// parser reads one line and keeps its first error.
type parser struct {
	tls bool
	err error
}

// check records an "invalid <what> <word>" error if ok is false. It returns ok.
func (p *parser) check(ok bool, what, word string) bool {
	if !ok && p.err == nil {
		p.err = fmt.Errorf("invalid %s %.100q", what, word)
	}
	return ok
}

func (p *parser) number(what, word string, limit uint64) uint64 {
	n, err := strconv.ParseUint(word, 10, 64)
	if !p.check(err == nil && n <= limit, what, word) {
		return 0
	}
	return n
}

func (p *parser) port(word string) int     { return int(p.number("port", word, math.MaxUint16)) }
func (p *parser) slot(word string) int     { return int(p.number("slot", word, hashslot.Slots-1)) }
func (p *parser) time(word string) int64   { return int64(p.number("time", word, math.MaxInt64)) }
func (p *parser) epoch(word string) uint64 { return p.number("epoch", word, math.MaxUint64) }

func (p *parser) id(word string) string {
	p.check(wire.ValidID(word), "node ID", word)
	return word
}

// vars reads pairs of a name and a value, and skips those that it does not know.
func (p *parser) vars(f *File, words []string) {
	for pair := range slices.Chunk(words, 2) {
		if !p.check(len(pair) == 2, "variable", pair[0]) {
			return
		}
		switch name, value := pair[0], pair[1]; name {
		case "currentEpoch":
			f.CurrentEpoch = p.epoch(value)
		case "lastVoteEpoch":
			f.LastVoteEpoch = p.epoch(value)
		case "disputed":
			p.slotRange(&f.Disputed, value)
		}
	}
}

func (p *parser) node(words []string) Node {
	n := Node{
		ID:           p.id(words[idWord]),
		PingSent:     p.time(words[pingWord]),
		PongReceived: p.time(words[pongWord]),
		Epoch:        p.epoch(words[epochWord]),
		Connected:    words[linkWord] == "connected",
		Slots:        new(topology.SlotSet),
	}
	p.address(&n, words[addressWord])
	n.Flags = p.flags(words[flagsWord])
	if words[primaryWord] != "-" {
		n.Primary = p.id(words[primaryWord])
	}
	for _, word := range words[fixedWords:] {
		p.slots(&n, word)
	}
	return n
}

func (p *parser) flags(word string) (flags wire.Flags) {
	for name := range strings.SplitSeq(word, ",") {
		i := slices.IndexFunc(flagNames, func(f namedFlag) bool { return f.name == name })
		if p.check(i >= 0, "flag", name) {
			flags |= flagNames[i].flag
		}
	}
	return flags
}

// address reads ip:port[@bus][,hostname[,name=value...]]. An IPv6 address has no brackets.
func (p *parser) address(n *Node, word string) {
	a := &n.Address
	parts := strings.Split(word, ",")
	endpoint := parts[0]
	colon := strings.LastIndexByte(endpoint, ':')
	if !p.check(colon >= 0 && wire.ValidText(endpoint[:colon]), "address", endpoint) {
		return
	}
	a.IP = endpoint[:colon]

	portText, busText, hasBus := strings.Cut(endpoint[colon+1:], "@")
	port := p.port(portText)
	a.BusPort = min(port+BusPortOffset, math.MaxUint16)
	if hasBus {
		a.BusPort = p.port(busText)
	}

	// If a tcp-port or tls-port field is present, the port in the address is of the other kind. Otherwise tls-cluster
	// decides.
	isTLSPort := strings.Contains(word, ",tcp-port=") || p.tls && !strings.Contains(word, ",tls-port=")
	if isTLSPort {
		a.TLSPort = port
	} else {
		a.Port = port
	}

	if len(parts) > 1 && p.check(wire.ValidText(parts[1]), "host name", parts[1]) {
		a.Hostname = parts[1]
		for _, part := range parts[2:] {
			p.field(n, part)
		}
	}
}

// field reads name=value. It drops an invalid text, which the node will announce again. Valkey
// writes one when it has mistaken the secret of Redis 8 for an address.
func (p *parser) field(n *Node, part string) {
	name, value, _ := strings.Cut(part, "=")
	fields := n.fields()
	switch i := slices.IndexFunc(fields, func(f field) bool { return f.name == name }); {
	case name == "replica-priority": // from Valkey 9.2; dropped, because older releases refuse it
		p.number(name, value, math.MaxUint32)
	case !p.check(i >= 0, "field", name):
	case fields[i].port != nil:
		*fields[i].port = p.port(value)
	case fields[i].valid(value):
		*fields[i].text = value
	}
}

// slots reads a range of slots, or an open slot.
func (p *parser) slots(n *Node, word string) {
	for _, arrow := range []string{migratingArrow, importingArrow} {
		if slot, peer, ok := strings.Cut(strings.Trim(word, "[]"), arrow); ok {
			open := OpenSlot{Slot: p.slot(slot), Importing: arrow == importingArrow, Peer: p.id(peer)}
			n.Open = append(n.Open, open)
			return
		}
	}
	p.slotRange(n.Slots, word)
}

// slotRange adds "7" or "0-5" to a set.
func (p *parser) slotRange(set *topology.SlotSet, word string) {
	firstText, lastText, isRange := strings.Cut(word, "-")
	first := p.slot(firstText)
	last := first
	if isRange {
		last = p.slot(lastText)
	}
	if p.check(first <= last, "range", word) {
		set.AddRange(first, last)
	}
}
