package chart

import (
	"fmt"
	"math"
	"slices"
)

// Plot is a curve for each server. Both axes are logarithmic, so that perfect scaling is a straight line.
type Plot struct {
	Heading       string
	X, Ours, Peer []float64 // positive, and equally long; X ascends from 1
}

// The layout of a plot, in pixels.
const (
	plotColumns = 2
	columnWidth = (width - 2*margin) / plotColumns
	labelWidth  = 56 // on each side of the curves
	curveWidth  = columnWidth - 2*labelWidth
	curveHeight = 160
)

// Curves returns a picture of the plots, with notes at the bottom.
func Curves(title string, plots []Plot, notes ...string) []byte {
	page := &canvas{y: margin + gap}
	page.text(margin, "title", title)
	page.y += rowHeight
	page.text(margin, "quiet", "Sigrun is blue with dots, and the peer grey. Both axes are logarithmic.")
	for row := range slices.Chunk(plots, plotColumns) {
		top := page.y + rowHeight + gap
		for column, p := range row {
			page.y = top
			page.plot(p, margin+float64(column)*columnWidth)
		}
	}
	return page.finish(title, notes)
}

func (c *canvas) plot(p Plot, left float64) {
	c.text(left, "heading", p.Heading)
	left += labelWidth
	bottom := c.y + rowHeight + curveHeight
	all := slices.Concat(p.Ours, p.Peer)
	low, high := math.Floor(math.Log2(slices.Min(all))), math.Floor(math.Log2(slices.Max(all)))+1
	x := func(i int) float64 { return left + curveWidth*math.Log2(p.X[i])/max(math.Log2(slices.Max(p.X)), 1) }
	y := func(value float64) float64 { return bottom - curveHeight*(math.Log2(value)-low)/(high-low) }

	for power := low; power <= high; power++ {
		c.y = y(math.Exp2(power))
		line(&c.back, "grid", left, c.y, left+curveWidth, c.y)
		c.text(left-gap, "quiet end", fmt.Sprintf("%.3g", math.Exp2(power)))
	}
	for i := range p.X {
		if i > 0 {
			line(&c.back, "peer", x(i-1), y(p.Peer[i-1]), x(i), y(p.Peer[i]))
			line(&c.front, "held", x(i-1), y(p.Ours[i-1]), x(i), y(p.Ours[i]))
		}
		c.y = y(p.Ours[i])
		c.dot(x(i), "held")
		c.y = bottom + gap + textDescent
		c.text(x(i), "quiet middle", fmt.Sprint(p.X[i]))
	}
}
