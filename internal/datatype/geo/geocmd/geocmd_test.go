package geocmd_test

import (
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/datatype/geo/geocmd"
	"sigrun/internal/datatype/keycmd"
	"sigrun/internal/datatype/stringcmd"
	"sigrun/internal/datatype/zset/zsetcmd"
	"sigrun/internal/storage/value"
)

func newRig(t testing.TB) *cmdtest.Rig {
	r := cmdtest.New(t, geocmd.Handlers(), zsetcmd.Handlers(), stringcmd.Handlers(), keycmd.Handlers())
	r.Ctx.Settings.Limits = &value.Limits{ZSetEntries: 128, ZSetValue: 64}
	return r
}

func TestScripts(t *testing.T) { cmdtest.Scripts(t, "testdata", newRig) }

// TestProto3 checks the RESP3 replies.
func TestProto3(t *testing.T) {
	r := newRig(t)
	r.Ctx.W.Proto3 = true
	r.Line("geoadd g 13.361389 38.115556 Palermo")
	const at = "*2\r\n,13.36138933897018433\r\n,38.11555639549629859\r\n"
	for _, c := range []struct{ line, want string }{
		{"geopos g Palermo nobody", "*2\r\n" + at + "_\r\n"},
		{"geodist g Palermo Palermo", "$6\r\n0.0000\r\n"},
		{"geodist g Palermo nobody", "_\r\n"},
		{
			"geosearch g frommember Palermo byradius 1 m withcoord withdist",
			"*1\r\n*3\r\n$7\r\nPalermo\r\n$6\r\n0.0000\r\n" + at,
		},
	} {
		if got := r.Line(c.line); got != c.want {
			t.Errorf("%s: %q, want %q", c.line, got, c.want)
		}
	}
}

// Valkey finds nothing in these searches.
func TestSearchAtTheEndsOfTheMap(t *testing.T) {
	for _, c := range []struct{ place, search string }{
		{"-178.47 60.5", "geosearch g fromlonlat 180 61.3 byradius 600 km"},
		{"-178.47 60.5", "geosearch g fromlonlat 180 61.3 bybox 1200 1200 km count 1 any"},
		{"-178.47 60.5", "georadius g 180 61.3 600 km count 2"},
		{"180 0", "geosearch g fromlonlat 179.9 0 byradius 20 km"},
		{"10 85.05112878", "georadius_ro g 10 85 20 km"},
		{"-10 80", "geosearch g fromlonlat 10 80 byradius 1200 km"},
		{"0 10.5", "geosearch g bypolygon 4 -179 10 179 10 179 11 -179 11"},
	} {
		r := newRig(t)
		r.Line("geoadd g " + c.place + " m")
		if got := r.Line(c.search); got != "*1\r\n$1\r\nm\r\n" {
			t.Errorf("%s with m at %s = %q, want m", c.search, c.place, got)
		}
	}
}

func TestPolygonsDoNotCrossTheAntimeridian(t *testing.T) {
	r := newRig(t)
	r.Line("geoadd g 179.5 10.5 east 0 10.5 zero -179.5 10.5 west")
	for corners, want := range map[string]string{
		"179 10 -179 10 -179 11 179 11":   "zero",
		"179 10 180 10 180 11 179 11":     "east",
		"-180 10 -179 10 -179 11 -180 11": "west",
	} {
		if got := r.Line("geosearch g bypolygon 4 " + corners); got != "*1\r\n$4\r\n"+want+"\r\n" {
			t.Errorf("%s: got %q, want only %s", corners, got, want)
		}
	}
}

func BenchmarkSearch(b *testing.B) {
	r := newRig(b)
	r.Ctx.Settings.Events = nil
	for i := range 50000 {
		r.Do("geoadd", "g", strconv.FormatFloat(-20+float64(i*7919%60013)/1000, 'f', 4, 64),
			strconv.FormatFloat(30+float64(i*104729%30011)/1000, 'f', 4, 64), "p"+strconv.Itoa(i))
	}
	for _, line := range []string{
		"geosearch g fromlonlat 10 45 byradius 200 km withdist",
		"geosearch g fromlonlat 10 45 byradius 50 km asc count 10",
	} {
		var argv [][]byte
		for _, w := range strings.Fields(line) {
			argv = append(argv, []byte(w))
		}
		b.Run(strings.ReplaceAll(line, " ", "-"), func(b *testing.B) {
			for b.Loop() {
				r.Run(argv)
			}
		})
	}
}
