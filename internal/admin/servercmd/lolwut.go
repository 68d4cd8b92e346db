package servercmd

import (
	"fmt"
	"math"

	"sigrun/internal/base/num"
	"sigrun/internal/base/rng"
	"sigrun/internal/base/version"
	"sigrun/internal/command"
	"sigrun/internal/config"
)

// The maximum and default sizes of the LOLWUT picture, in characters.
const (
	maxColumns, maxRows         = 160, 80
	defaultColumns, defaultRows = 80, 24
)

// The values of LOLWUT VERSION that have a picture. thisArt is the default.
const (
	firstArt  = 5
	secondArt = 6
	thisArt   = 9
)

const errUse = command.ReplyError("ERR Syntax error. Use: LOLWUT [columns rows] [real imaginary]")

// LOLWUT [VERSION version] [columns rows [x y]]

// lolwut draws the ripples of two stones in a pond. One stone is at the center. The other is at (x, y), each from -1 to
// 1, or at a random position. Versions 5 and 6 always use the default size. Versions without a picture print only the
// server's version.
func lolwut(c *command.Ctx) error {
	v, args := int64(thisArt), c.Argv[1:]
	if len(args) > 0 && command.Is(args[0], "version") {
		if len(args) == 1 {
			return errUse
		}
		n, ok := num.ParseInt(args[1])
		if !ok {
			return command.ErrNotInteger
		}
		v, args = n, args[2:]
	}
	p := pond{columns: defaultColumns, rows: defaultRows}
	p.throw()
	switch {
	case v == thisArt:
		if err := p.parse(args); err != nil {
			return err
		}
	case v == firstArt || v == secondArt:
		for _, a := range args {
			if _, ok := num.ParseInt(a); !ok {
				return command.ErrNotInteger
			}
		}
	default:
		c.W.Verbatim("txt", []byte(signature(c, " ver.")))
		return nil
	}
	c.W.Verbatim("txt", append(p.draw(), "Don't forget to have fun! "+signature(c, " ver. ")...))
	return nil
}

// signature is the last line: the name and version that the server reports.
func signature(c *command.Ctx, between string) string {
	if cfg := c.Config; cfg.Bool(config.ExtendedRedisCompatibility) {
		return "Redis" + between + cfg.String(config.RedisVersion) + "\n"
	}
	return "Valkey" + between + version.Valkey + "\n"
}

// pond is a picture to be drawn.
type pond struct {
	columns, rows int
	x, y          float64 // position of the second stone, from -1 to 1
}

// throw picks a random position for the second stone.
func (p *pond) throw() {
	random := rng.NewRandom()
	p.x, p.y = 2*random.Float64()-1, 2*random.Float64()-1
}

func (p *pond) parse(args [][]byte) error {
	if n := len(args); n != 0 && n != 2 && n != 4 {
		return errUse
	}
	for i, a := range args {
		if i < 2 {
			n, ok := num.ParseInt(a)
			if !ok {
				return command.ErrNotInteger
			}
			if i == 0 {
				p.columns = int(min(max(n, 1), maxColumns))
			} else {
				p.rows = int(min(max(n, 1), maxRows))
			}
			continue
		}
		f, ok := num.ParseFloat(a)
		if !ok {
			return command.ErrNotFloat
		}
		if i == 2 {
			p.x = f
		} else {
			p.y = f
		}
	}
	return nil
}

// draw returns the picture, followed by a caption.
func (p *pond) draw() []byte {
	b := make([]byte, 0, (p.columns+1)*p.rows+128)
	for row := range p.rows {
		for column := range p.columns {
			x := 2*(float64(column)+0.5)/float64(p.columns) - 1
			y := 2*(float64(row)+0.5)/float64(p.rows) - 1
			b = append(b, shade(p.height(x, y)))
		}
		b = append(b, '\n')
	}
	return fmt.Appendf(b, "Two stones in a pond, the second one at %.2f, %.2f.\n", p.x, p.y)
}

// height returns the water level at (x, y), from -1 to 1.
func (p *pond) height(x, y float64) float64 {
	const ripples = 5
	wave := func(d float64) float64 { return math.Cos(d*math.Pi*ripples) / (1 + d) }
	return (wave(math.Hypot(x, y)) + wave(math.Hypot(x-p.x, y-p.y))) / 2
}

// ramp holds the characters that draw water levels, from lowest to highest.
const ramp = " .:-=+*#%@"

// shade returns the character that draws the water level h.
func shade(h float64) byte {
	if math.IsNaN(h) || h < 0 {
		return ramp[0]
	}
	return ramp[min(int(h*float64(len(ramp))), len(ramp)-1)]
}
