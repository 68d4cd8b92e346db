package chart

import (
	"encoding/xml"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

type shape struct {
	Class  string  `xml:"class,attr"`
	X      float64 `xml:"x1,attr"`
	Centre float64 `xml:"cx,attr"`
}

// The axis runs from 1/4 to 4, so each doubling takes a quarter of the plot.
func TestMarksLieAtTheirRatios(t *testing.T) {
	c := Chart{Title: "a < b", Panels: []Panel{{Step: 2, Sections: []Section{{Rows: []Row{
		{Label: "held", Ratio: 0.25, Bar: 0.5},
		{Label: "missed", Ratio: 4, Bar: 2},
		{Label: "without a bar", Ratio: 2},
		{Label: "absent & skipped", Bar: 1},
	}}}}}}
	var svg struct {
		Lines   []shape  `xml:"line"`
		Circles []shape  `xml:"circle"`
		Texts   []string `xml:"text"`
	}
	testkit.NoError(t, xml.Unmarshal(c.SVG(), &svg))
	at := func(quarters float64) float64 { return plotLeft + quarters*(plotRight-plotLeft)/4 }

	const legendDots = 2
	dots := []shape{{Class: "held", Centre: at(0)}, {Class: "missed", Centre: at(4)}, {Class: "held", Centre: at(3)}}
	if got := svg.Circles[legendDots:]; !slices.Equal(got, dots) {
		t.Errorf("the dots are %v, want %v", got, dots)
	}
	for _, want := range []shape{{Class: "bar", X: at(1)}, {Class: "peer", X: at(2)}, {Class: "bar", X: at(3)}} {
		if !slices.Contains(svg.Lines, want) {
			t.Errorf("no line %v among %v", want, svg.Lines)
		}
	}
	for _, want := range []string{"a < b", "0.5", "4.00", "absent & skipped", "not measured"} {
		if !slices.Contains(svg.Texts, want) {
			t.Errorf("no text %q among %q", want, svg.Texts)
		}
	}
}

func TestRatioText(t *testing.T) {
	for ratio, want := range map[float64]string{4.8: "4.80", 0.7: "0.70", 0.0234: "0.023", 0.00071: "0.00071"} {
		if got := ratioText(ratio); got != want {
			t.Errorf("%v is written as %s, want %s", ratio, got, want)
		}
	}
}

func TestPerfectScalingIsAStraightLine(t *testing.T) {
	plot := Plot{X: []float64{1, 2, 8}, Ours: []float64{1, 2, 8}, Peer: []float64{1, 1, 1}}
	var x, y []float64
	for line := range strings.Lines(string(Curves("", []Plot{plot}))) {
		var cx, cy float64
		if _, err := fmt.Sscanf(line, `<circle class="held" cx="%f" cy="%f"`, &cx, &cy); err == nil {
			x, y = append(x, cx), append(y, cy)
		}
	}
	slope := func(i int) float64 { return (y[0] - y[i]) / (x[i] - x[0]) }
	if len(x) != 3 || slope(1) <= 0 || math.Abs(slope(1)-slope(2)) > 0.01 {
		t.Errorf("dots at x = %v, y = %v, want three on a rising straight line", x, y)
	}
}

// The axis runs from 1/4 to 4, so each doubling takes a quarter of the height.
func TestRankingSortsItsBars(t *testing.T) {
	type bar struct {
		Class  string `xml:"class,attr"`
		Y      string `xml:"y,attr"`
		Height string `xml:"height,attr"`
	}
	var svg struct {
		Bars  []bar    `xml:"rect"`
		Texts []string `xml:"text"`
	}
	all := []Ranked{{"half", 0.5}, {"a < b", 4}, {"best", 0.25}, {"tie", 1}, {"double", 2}, {"half again", 0.5}}
	testkit.NoError(t, xml.Unmarshal(Ranking("", all), &svg))

	var got []string
	for _, b := range svg.Bars[1:] { // after the paper
		got = append(got, b.Class+" "+b.Height)
	}
	want := []string{"win 140.0", "win 70.0", "win 70.0", "win 0.0", "loss 70.0", "loss 140.0"}
	if !slices.Equal(got, want) {
		t.Fatalf("the bars are %q, want %q", got, want)
	}
	if best, tie, worst := svg.Bars[1], svg.Bars[4], svg.Bars[6]; best.Y != tie.Y || worst.Y == tie.Y {
		t.Errorf("want only the wins to hang from the line at 1, got %v", svg.Bars)
	}
	if !slices.Contains(svg.Texts, "a < b") || slices.Contains(svg.Texts, "best") {
		t.Errorf("want the names of the worst five, got %q", svg.Texts)
	}
}
