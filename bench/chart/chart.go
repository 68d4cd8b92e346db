// Package chart draws ratios as SVG. Each row has a stem from the peer's line at 1 to a dot at Sigrun's ratio, and a
// tick at its bar. The axis is logarithmic, so that half and double are equally far from the peer.
// [Curves] draws line plots in the same style, and [Ranking] hundreds of ratios as bars.
//
// The picture follows the reader's colour scheme. It has its own background, because a page may use another scheme
// than the browser.
package chart

import (
	"bytes"
	"fmt"
	"html"
	"math"
	"strconv"
)

// Chart is panels below each other.
type Chart struct {
	Title  string
	Panels []Panel
	Notes  []string // lines at the bottom
}

// Panel is rows that share an axis.
type Panel struct {
	Axis     string  // the label
	Step     float64 // the factor from one grid line to the next
	Sections []Section
}

// Section is rows under one heading.
type Section struct {
	Heading string
	Rows    []Row
}

// Row is one measurement. Less is better.
type Row struct {
	Label      string
	Ours, Peer string  // the figures, with their unit
	Ratio      float64 // 0 if it was not measured
	Bar        float64 // the largest ratio that is accepted; 0 for none
}

// The layout, in pixels.
const (
	width     = 900
	margin    = 24
	rowHeight = 22
	gap       = 10 // above a heading, and between a mark and its text

	plotLeft, plotRight = 312, 632
	ratioRight          = 700
	oursRight           = 790
	peerRight           = width - margin

	dotRadius   = 4.5
	barHalf     = 7 // of the tick's height
	textDescent = 4 // from the middle of a line to its baseline
)

const style = `text { font: 13px system-ui, -apple-system, "Segoe UI", Helvetica, Arial, sans-serif; fill: #1f2328 }
.title { font-size: 17px; font-weight: 600 }
.heading { font-weight: 600 }
.quiet { font-size: 12px; fill: #59636e }
.middle { text-anchor: middle }
.end { text-anchor: end }
.paper { fill: #ffffff }
.grid { stroke: #e4e8ec }
.peer { stroke: #59636e; stroke-width: 1.5 }
.bar { stroke: #1f2328; stroke-width: 2 }
.held { stroke: #2a6fb8; fill: #2a6fb8; stroke-width: 2 }
.missed { stroke: #c2570c; fill: #ffffff; stroke-width: 2 }
.stem { opacity: 0.4 }
.win { fill: #2a6fb8 }
.loss { fill: #c2570c }
@media (prefers-color-scheme: dark) {
text { fill: #e6edf3 }
.quiet { fill: #9da7b3 }
.paper { fill: #0d1117 }
.grid { stroke: #262c36 }
.peer { stroke: #9da7b3 }
.bar { stroke: #e6edf3 }
.held { stroke: #6cb2f5; fill: #6cb2f5 }
.missed { stroke: #f5a15a; fill: #0d1117 }
.win { fill: #6cb2f5 }
.loss { fill: #f5a15a }
}`

// SVG returns the picture. The same chart always gives the same bytes.
func (c Chart) SVG() []byte {
	page := &canvas{y: margin + gap}
	page.text(margin, "title", c.Title)
	page.y += rowHeight + gap
	page.legend()
	for _, p := range c.Panels {
		page.panel(p)
	}
	return page.finish(c.Title, c.Notes)
}

// finish adds the notes at the bottom, and returns the picture.
func (c *canvas) finish(title string, notes []string) []byte {
	c.y += gap
	for _, note := range notes {
		c.y += rowHeight
		c.text(margin, "quiet", note)
	}

	return fmt.Appendf(nil, `<svg xmlns="http://www.w3.org/2000/svg" width="%[1]d" height="%.0[2]f" `+
		`viewBox="0 0 %[1]d %.0[2]f" role="img">
<title>%[3]s</title>
<style>
%[4]s
</style>
<rect class="paper" width="100%%" height="100%%" rx="6"/>
%[5]s%[6]s</svg>
`, width, c.y+margin, html.EscapeString(title), style, &c.back, &c.front)
}

// canvas is drawn from top to bottom.
type canvas struct {
	back, front bytes.Buffer // the grid, and what lies on it
	y           float64      // the middle of the current line
}

func (c *canvas) text(x float64, class, text string) {
	fmt.Fprintf(&c.front, `<text class="%s" x="%.1f" y="%.1f">%s</text>`+"\n",
		class, x, c.y+textDescent, html.EscapeString(text))
}

func (c *canvas) dot(x float64, class string) {
	fmt.Fprintf(&c.front, `<circle class="%s" cx="%.1f" cy="%.1f" r="%g"/>`+"\n", class, x, c.y, dotRadius)
}

func (c *canvas) tick(x float64, class string) { line(&c.front, class, x, c.y-barHalf, x, c.y+barHalf) }

func line(layer *bytes.Buffer, class string, x1, y1, x2, y2 float64) {
	fmt.Fprintf(layer, `<line class="%s" x1="%.1f" y1="%.1f" x2="%.1f" y2="%.1f"/>`+"\n", class, x1, y1, x2, y2)
}

func (c *canvas) legend() {
	entries := []struct {
		mark        func(x float64, class string)
		class, text string
		width       float64
	}{
		{c.dot, "held", "Sigrun", 90},
		{c.dot, "missed", "Sigrun, missing its bar", 190},
		{c.tick, "bar", "the bar: the worst result that the project accepts", 0},
	}
	x := margin + dotRadius
	for _, entry := range entries {
		entry.mark(x, entry.class)
		c.text(x+gap, "quiet", entry.text)
		x += entry.width
	}
}

func (c *canvas) panel(p Panel) {
	a := newAxis(p)
	c.y += rowHeight + gap
	c.text(a.x(1), "quiet middle", "peer")
	c.text(ratioRight, "quiet end", "ratio")
	c.text(oursRight, "quiet end", "Sigrun")
	c.text(peerRight, "quiet end", "peer")
	top := c.y + gap

	for i, s := range p.Sections {
		if i > 0 {
			c.y += rowHeight + gap
		}
		c.text(margin, "heading", s.Heading)
		for _, r := range s.Rows {
			c.y += rowHeight
			c.row(r, a)
		}
	}

	bottom := c.y + rowHeight/2 + textDescent
	c.y = bottom + gap
	for power := a.first; power <= a.last; power++ {
		ratio, class := math.Pow(a.step, power), "grid"
		if power == 0 {
			class = "peer"
		}
		line(&c.back, class, a.x(ratio), top, a.x(ratio), bottom)
		c.text(a.x(ratio), "quiet middle", strconv.FormatFloat(ratio, 'g', 4, 64))
	}
	c.y += rowHeight - textDescent
	c.text((plotLeft+plotRight)/2, "quiet middle", p.Axis)
	c.y += gap
}

func (c *canvas) row(r Row, a axis) {
	c.text(margin, "label", r.Label)
	if r.Ratio <= 0 {
		c.text(peerRight, "quiet end", "not measured")
		return
	}

	class := "held"
	if r.Bar > 0 && r.Ratio > r.Bar {
		class = "missed"
	}
	line(&c.front, class+" stem", a.x(1), c.y, a.x(r.Ratio), c.y)
	if r.Bar > 0 {
		c.tick(a.x(r.Bar), "bar")
	}
	c.dot(a.x(r.Ratio), class)

	c.text(ratioRight, "heading end", ratioText(r.Ratio))
	c.text(oursRight, "quiet end", r.Ours)
	c.text(peerRight, "quiet end", r.Peer)
}

// ratioText gives two decimals, or more if it takes them for two digits that count.
func ratioText(ratio float64) string {
	decimals := max(2, 1-int(math.Floor(math.Log10(ratio))))
	return strconv.FormatFloat(ratio, 'f', decimals, 64)
}

// axis runs from one power of its step to another.
type axis struct{ step, first, last float64 }

// newAxis returns the shortest axis that holds all marks, and one step to each side of the peer.
func newAxis(p Panel) axis {
	a := axis{step: p.Step, first: -1, last: 1}
	for _, s := range p.Sections {
		for _, r := range s.Rows {
			a.include(r.Ratio)
			a.include(r.Bar)
		}
	}
	return a
}

func (a *axis) include(ratio float64) {
	if ratio > 0 {
		a.first = min(a.first, math.Floor(a.power(ratio)))
		a.last = max(a.last, math.Ceil(a.power(ratio)))
	}
}

func (a *axis) power(ratio float64) float64 { return math.Log2(ratio) / math.Log2(a.step) }

func (a *axis) x(ratio float64) float64 {
	return plotLeft + (plotRight-plotLeft)*(a.power(ratio)-a.first)/(a.last-a.first)
}
