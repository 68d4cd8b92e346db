package wire

import (
	"bytes"
	"reflect"
	"strings"
	"testing"

	"sigrun/internal/cluster/topology"
	"sigrun/internal/testkit"
)

var idA, idB = strings.Repeat("a", IDLength), strings.Repeat("b", IDLength)

func header() Header {
	return Header{
		Sender:       idA,
		Primary:      idB,
		Endpoint:     Endpoint{"10.0.0.1", 1, 2, 3},
		CurrentEpoch: 4,
		ConfigEpoch:  5,
		Offset:       6,
		Slots:        &topology.SlotSet{1: 2},
		Flags:        Replica | Myself,
		Marks:        Extended,
		Down:         true,
	}
}

// samples returns sample packets, keyed by their expected encoded length.
func samples() map[int]*Packet {
	g := Gossip{idB, Endpoint{"::1", 7, 8, 9}, 10, 11, Primary}
	labels := topology.Labels{
		Hostname: "h", Name: "n", Zone: "z",
		ClientIPv4: "1.1.1.1", ClientIPv6: "::2", ClientPort: 1, ClientTLSPort: 2,
	}
	extensions := Extensions{Labels: labels, Bans: []Ban{{idB, 60}}}
	return map[int]*Packet{
		2616: {Type: Ping, Header: header(), Gossip: []Gossip{g, g, g}, Extensions: Extensions{ShardID: idA}},
		2528: {Type: Meet, Header: header(), Gossip: []Gossip{g}, Extensions: extensions},
		2296: {Type: Fail, Header: header(), Failing: idB},
		2256: {Type: AuthAck, Header: header()},
		4352: {Type: Update, Header: header(), Claim: Claim{idB, 9, &topology.SlotSet{7}}},
		2267: {Type: Publish, Header: header(), Channel: []byte("c"), Message: []byte("hi")},
		27:   {Type: PublishShard, Light: true, Channel: []byte("c"), Message: []byte("hi")},
	}
}

func TestRoundTrip(t *testing.T) {
	for length, p := range samples() {
		b := Append(nil, p)
		if got, err := Parse(b); len(b) != length || !reflect.DeepEqual(got, p) {
			t.Errorf("%v takes %d bytes, want %d, and parses as %+v, %v", p.Type, len(b), length, got, err)
		}
	}
}

func TestLengthMustBeExact(t *testing.T) {
	for length, p := range samples() {
		b := append(Append(nil, p), make([]byte, 16)...)
		for n := range b {
			be.PutUint32(b[4:], uint32(n))
			if _, err := Parse(b[:n]); (err == nil) != (n == length) {
				t.Fatalf("Parse of %v with %d bytes = %v, want success only with %d", p.Type, n, err, length)
			}
		}
	}
}

func TestInvalidPartsAreLeftOut(t *testing.T) {
	labels := topology.Labels{Hostname: "two words", ClientIPv4: "no-address", Name: "kept"}
	b := Append(nil, &Packet{
		Header:     header(),
		Gossip:     []Gossip{{ID: idB}, {ID: "short"}},
		Extensions: Extensions{Labels: labels, ShardID: idA},
	})
	be.PutUint16(b[len(b)-IDLength-4:], 999) // the shard ID becomes an unknown extension
	p, err := Parse(b)
	testkit.NoError(t, err)
	want := Extensions{Labels: topology.Labels{Name: "kept"}}
	if p.Gossip != nil || !reflect.DeepEqual(p.Extensions, want) {
		t.Errorf("got gossip %+v and extensions %+v, want none and %+v", p.Gossip, p.Extensions, want)
	}
}

func FuzzParse(f *testing.F) {
	for _, p := range samples() {
		f.Add(Append(nil, p))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		p, err := Parse(b)
		if err != nil || p.Type == Module {
			return
		}
		clean := Append(nil, p)
		if p, err = Parse(clean); err != nil || !bytes.Equal(Append(nil, p), clean) {
			t.Errorf("the packet does not survive a round trip: %v", err)
		}
	})
}
