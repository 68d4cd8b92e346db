package console

import (
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"sigrun/internal/testkit"
)

// tickLabels draws a chart, and returns the labels of one axis. times and values are JSON arrays.
func (p *page) tickLabels(axis, format, times, values string) string {
	p.t.Helper()
	return p.eval(`[...(await import('./lib/chart.js')).chart({
		format: (await import('./lib/format.js'))[%s], times: JSON.parse(%s), series: [{ values: JSON.parse(%s) }],
	}).querySelector(%s).children].map((label) => label.textContent)`, format, times, values, axis)
}

func TestChartsHaveRoundValues(t *testing.T) {
	n, p := openServer(t)
	for _, c := range []struct{ format, values, want string }{
		{"compact", "[3, 9.99]", "10,5,0"},
		{"compact", "[0, 0]", "1,0"},
		{"compact", "[1, 2]", "2,1,0"},
		{"compact", "[null, 4760]", "6 k,4 k,2 k,0"},
		{"percent", "[12, 99.7]", "100%,50%,0%"},
		{"micros", "[1, 1180]", "1.5 ms,1 ms,500 µs,0 µs"},
		{"size", "[1, 265289728]", "256 MB,192 MB,128 MB,64 MB,0 B"},
		{"size", "[1, 1001]", "1 KB,768 B,512 B,256 B,0 B"},
	} {
		if got := p.tickLabels(".scale", c.format, "[0, 1]", c.values); got != c.want {
			t.Errorf("%s as %s: got %s, want %s", c.values, c.format, got, c.want)
		}
	}

	testkit.NeedModule(t, "timeseries")
	for _, c := range []struct{ first, second, want string }{
		{"-0.07", "0.28", "0.3\n0.2\n0.1\n0\n-0.1"},
		{"1000001", "1000003", "1000003\n1000002\n1000001"},
		{"5", "5", "6\n5"},
	} {
		n.Run("TS.ADD k 1000 %s ON_DUPLICATE LAST", c.first)
		n.Run("TS.ADD k 2000 %s ON_DUPLICATE LAST", c.second)
		p.key("k").until("document.querySelector('.scale')?.innerText === %s", c.want)
	}
}

func TestChartsHaveRoundLocalTimes(t *testing.T) {
	_, p := openServer(t)
	zone := emulation.SetTimezoneOverrideParams{TimezoneID: "Asia/Kathmandu"}
	_, err := chromedp.Call(p.ctx, emulation.SetTimezoneOverride, zone)
	testkit.NoError(t, err)
	for times, want := range map[string]string{ // from 2023-11-15 03:58:20, at UTC+5:45
		"[1700000000, 1700000050]": "03:58:30,03:58:45,03:59:00",
		"[1700000000, 1700000600]": "04:00,04:05",
		"[1700000000, 1700086400]": "06:00,12:00,18:00,Nov 16",
		"[1700000000, 1700259200]": "Nov 16,Nov 17,Nov 18",
		"[1700000000, 1800000000]": "2024,2025,2026,2027",
		"[1700000000, 1709000000]": "Dec 1,2024,Feb 1",
		"[0, 9e15]":                "",
	} {
		if got := p.tickLabels(".axis", "count", times, "[1, 2]"); got != want {
			t.Errorf("%s: got %s, want %s", times, got, want)
		}
	}
}
