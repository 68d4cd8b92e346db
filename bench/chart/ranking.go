package chart

import (
	"cmp"
	"fmt"
	"math"
	"slices"
)

// Ranked is one of many measurements. Less is better.
type Ranked struct {
	Name  string
	Ratio float64 // Sigrun ÷ peer; positive
}

// The layout of a ranking.
const (
	rankingLeft   = margin + 40 // pixels, like the next three
	rankingRight  = width - margin
	rankingHeight = 280
	nameHeight    = 18

	barShare   = 0.8 // of the room that a bar has
	namedWorst = 5
)

// Ranking returns a picture with a thin bar for each measurement, from the best on the left to the worst on the right.
// The worst few are named.
func Ranking(title string, all []Ranked, notes ...string) []byte {
	all = slices.SortedStableFunc(slices.Values(all), func(a, b Ranked) int { return cmp.Compare(a.Ratio, b.Ratio) })
	page := &canvas{y: margin + gap}
	page.text(margin, "title", title)
	page.y += rowHeight
	page.text(margin, "quiet",
		"A bar for each workload: Sigrun wins below the line at 1, and loses above it. The axis is logarithmic.")

	page.y += rowHeight + gap
	page.text(rankingRight, "heading end", "The worst, from the right")
	for _, r := range slices.Backward(all[max(0, len(all)-namedWorst):]) {
		page.y += nameHeight
		page.text(rankingRight-4*gap, "quiet end", r.Name)
		page.text(rankingRight, "heading end "+r.class(), ratioText(r.Ratio))
	}
	page.y += rowHeight
	page.bars(all)
	return page.finish(title, notes)
}

func (r Ranked) class() string {
	if r.Ratio > 1 {
		return "loss"
	}
	return "win"
}

func (c *canvas) bars(all []Ranked) {
	a := axis{step: 2, first: -1, last: 1}
	for _, r := range all {
		a.include(r.Ratio)
	}
	bottom := c.y + rankingHeight
	y := func(ratio float64) float64 { return bottom - rankingHeight*(a.power(ratio)-a.first)/(a.last-a.first) }

	room := float64(rankingRight-rankingLeft) / float64(len(all))
	for i, r := range all {
		fmt.Fprintf(&c.front, `<rect class="%s" x="%.2f" y="%.1f" width="%.2f" height="%.1f"/>`+"\n",
			r.class(), rankingLeft+float64(i)*room, min(y(1), y(r.Ratio)), barShare*room, math.Abs(y(1)-y(r.Ratio)))
	}
	for power := a.first; power <= a.last; power++ {
		c.y = y(math.Exp2(power))
		line(&c.back, "grid", rankingLeft, c.y, rankingRight, c.y)
		c.text(rankingLeft-gap, "quiet end", fmt.Sprintf("%.3g", math.Exp2(power)))
	}
	line(&c.front, "peer", rankingLeft, y(1), rankingRight, y(1))
	c.y = bottom
}
