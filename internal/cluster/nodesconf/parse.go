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
	f, myself := &File{}, 0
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
				myself++
			}
		}
		if p.err != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, p.err)
		}
	}
	if myself != 1 {
		return nil, fmt.Errorf("%d lines have the flag myself", myself)
	}
	return f, nil
}

// isBlank leaves out the spaces beyond ASCII, which a name may contain.
func isBlank(r rune) bool { return r <= ' ' }

// fixedWords is how many words precede the slots of a line.
const fixedWords = 8

// parser reads one line and keeps its first error.
type parser struct {
	tls bool
	err error
}

func (p *parser) check(ok bool, what, word string) bool {
	if !ok && p.err == nil {
		p.err = fmt.Errorf("invalid %s %.100q", what, word)
	}
	return ok
}

func (p *parser) number(what, word string, limit uint64) uint64 {
	if n, err := strconv.ParseUint(word, 10, 64); p.check(err == nil && n <= limit, what, word) {
		return n
	}
	return 0
}

func (p *parser) port(word string) int     { return int(p.number("port", word, math.MaxUint16)) }
func (p *parser) slot(word string) int     { return int(p.number("slot", word, hashslot.Slots-1)) }
func (p *parser) time(word string) int64   { return int64(p.number("time", word, math.MaxInt64)) }
func (p *parser) epoch(word string) uint64 { return p.number("epoch", word, math.MaxUint64) }

func (p *parser) id(word string) string {
	p.check(wire.ValidID(word), "node ID", word)
	return word
}

func (p *parser) vars(f *File, words []string) {
	for ; len(words) > 0 && p.check(len(words) > 1, "variable", words[0]); words = words[2:] {
		switch words[0] {
		case "currentEpoch":
			f.CurrentEpoch = p.epoch(words[1])
		case "lastVoteEpoch":
			f.LastVoteEpoch = p.epoch(words[1])
		case "disputed":
			p.slotRange(&f.Disputed, words[1])
		}
	}
}

func (p *parser) node(words []string) Node {
	n := Node{ID: p.id(words[0]), PingSent: p.time(words[4]), PongReceived: p.time(words[5]), Epoch: p.epoch(words[6]),
		Connected: words[7] == "connected", Slots: new(topology.SlotSet)}
	p.address(&n, words[1])
	for name := range strings.SplitSeq(words[2], ",") {
		if i := slices.IndexFunc(flagNames, func(f namedFlag) bool { return f.name == name }); p.check(i >= 0, "flag", name) {
			n.Flags |= flagNames[i].flag
		}
	}
	if words[3] != "-" {
		n.Primary = p.id(words[3])
	}
	for _, word := range words[fixedWords:] {
		p.slots(&n, word)
	}
	return n
}

func (p *parser) address(n *Node, word string) {
	a, parts := &n.Address, strings.Split(word, ",")
	colon := strings.LastIndexByte(parts[0], ':')
	if !p.check(colon >= 0 && wire.ValidText(parts[0][:colon]), "address", parts[0]) {
		return
	}
	portText, busText, hasBus := strings.Cut(parts[0][colon+1:], "@")
	port := p.port(portText)
	a.IP, a.BusPort = parts[0][:colon], min(port+BusPortOffset, math.MaxUint16)
	if hasBus {
		a.BusPort = p.port(busText)
	}
	if strings.Contains(word, ",tcp-port=") || p.tls && !strings.Contains(word, ",tls-port=") {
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

// field drops an invalid text, which the node will announce again. Valkey writes one when it
// has mistaken the secret of Redis 8 for an address.
func (p *parser) field(n *Node, part string) {
	name, value, _ := strings.Cut(part, "=")
	fields := n.fields()
	switch i := slices.IndexFunc(fields, func(f field) bool { return f.name == name }); {
	case !p.check(i >= 0, "field", name):
	case fields[i].port != nil:
		*fields[i].port = p.port(value)
	case fields[i].valid(value):
		*fields[i].text = value
	}
}

func (p *parser) slots(n *Node, word string) {
	for _, arrow := range []string{migratingArrow, importingArrow} {
		if slot, peer, ok := strings.Cut(strings.Trim(word, "[]"), arrow); ok {
			n.Open = append(n.Open, OpenSlot{p.slot(slot), arrow == importingArrow, p.id(peer)})
			return
		}
	}
	p.slotRange(n.Slots, word)
}

// slotRange adds "7" or "0-5" to a set.
func (p *parser) slotRange(set *topology.SlotSet, word string) {
	first, last, isRange := strings.Cut(word, "-")
	if !isRange {
		last = first
	}
	p.check(p.slot(first) <= p.slot(last), "range", word)
	set.AddRange(p.slot(first), p.slot(last))
}
