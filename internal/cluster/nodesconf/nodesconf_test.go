package nodesconf

import (
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

var withIDs = strings.NewReplacer("<a>", strings.Repeat("a", 40), "<b>", strings.Repeat("b", 40)).Replace

var sample = strings.TrimPrefix(`
<a> 10.0.0.1:7000@17000,,tls-port=0,shard-id=<a> myself,master - 0 0 3 connected 0-63 65 127-16383 [5->-<b>] [64-<-<b>]
<b> ::1:0@9,host,availability-zone=z,client-tcp-port=1,client-ipv4=1.2.3.4,tls-port=8,nodename=n,shard-id=<a> slave,fail? <a> 1 2 3 disconnected
vars currentEpoch 7 lastVoteEpoch 5
`, "\n")

func TestRoundTrip(t *testing.T) {
	f, err := Parse(withIDs(sample), false)
	testkit.NoError(t, err)
	if got := string(f.Format()); got != withIDs(sample) {
		t.Errorf("Format =\n%s\nwant\n%s", got, withIDs(sample))
	}
}

func TestPorts(t *testing.T) {
	for _, c := range []struct {
		address string
		tls     bool
		want    [3]int // plain, TLS, bus
	}{
		{"h:1", false, [3]int{1, 0, 10001}},
		{"h:1@2", true, [3]int{0, 1, 2}},
		{"h:1@2,,tls-port=3", true, [3]int{1, 3, 2}},
		{"h:1@2,,tcp-port=3", false, [3]int{3, 1, 2}},
	} {
		f, err := Parse(withIDs("<a> "+c.address+" myself - 0 0 0 connected"), c.tls)
		testkit.NoError(t, err)
		if a := f.Nodes[0].Address; [3]int{a.Port, a.TLSPort, a.BusPort} != c.want {
			t.Errorf("%s: got %+v, want plain, TLS and bus ports %v", c.address, a, c.want)
		}
	}
}

func TestDamageIsNamed(t *testing.T) {
	for _, c := range [][3]string{
		{"16383", "16384", `line 1: invalid slot "16384"`},
		{"nodename", "colour", `line 2: invalid field "colour"`},
		{" disconnected", "", "line 2: too few fields"},
		{"myself,", "", "0 lines have the flag myself"},
		{"Epoch 5", "Epoch x", `line 3: invalid epoch "x"`},
	} {
		damaged := strings.Replace(sample, c[0], c[1], 1)
		if _, err := Parse(withIDs(damaged), false); err == nil || err.Error() != c[2] {
			t.Errorf("got %v, want %s", err, c[2])
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(withIDs(sample))
	f.Fuzz(func(t *testing.T, text string) {
		if file, err := Parse(text, false); err == nil {
			_, err = Parse(string(file.Format()), false)
			testkit.NoError(t, err)
		}
	})
}
