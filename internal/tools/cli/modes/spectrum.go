package modes

import (
	"cmp"
	"slices"
	"time"

	"sigrun/internal/tools/cli/session"
)

// The buckets of the spectrum: their signs, and their upper bounds in microseconds.
const bucketSigns = ".-*#123456789ABCDEFGHIJKLMNOPQ?"

var bucketBounds = []int64{
	10, 125, 250, 500, 1e3, 2e3, 3e3, 4e3, 5e3, 6e3, 7e3, 8e3, 9e3, 1e4, 2e4, 3e4, 4e4, 5e4,
	1e5, 2e5, 3e5, 4e5, 5e5, 1e6, 2e6, 4e6, 8e6, 16e6, 30e6, 60e6,
}

const (
	rule   = "---------------------------------------------\n"
	legend = `. - * #          .01 .125 .25 .5 milliseconds
1,2,3,...,9      from 1 to 9     milliseconds
A,B,C,D,E        10,20,30,40,50  milliseconds
F,G,H,I,J        .1,.2,.3,.4,.5       seconds
K,L,M,N,O,P,Q,?  1,2,4,8,16,30,60,>60 seconds
From 0 to 100%: `
)

// The backgrounds for a share of 0 to 100 %, as indexes of the terminal's 256 colours.
var (
	colourPalette = []int{0, 233, 234, 235, 237, 239, 241, 243, 245, 247, 144, 143, 142, 184, 226, 214, 208, 202, 196}
	greyPalette   = []int{0, 233, 234, 235, 237, 239, 241, 243, 245, 247, 249, 251, 253}
)

// cellLayout prints a character on a background from a palette.
const cellLayout = "\x1b[48;5;%dm%c"

// LatencyDist prints a histogram of round trips for each interval, as a row of coloured cells.
func LatencyDist(s *session.Session, o Options) error {
	palette := colourPalette
	if o.Mono {
		palette = greyPalette
	}
	for row := 0; ; row++ {
		var counts [len(bucketSigns)]int
		total := 0
		err := sample(s, cmp.Or(s.Interval, time.Second), func(d time.Duration) {
			bucket, _ := slices.BinarySearch(bucketBounds, d.Microseconds())
			counts[bucket]++
			total++
		})
		if err != nil {
			return err
		}

		if row%rowsPerHeading == 0 {
			printLegend(s, palette)
		}
		s.Printf("\x1b[38;5;0m") // black text
		for i, count := range counts {
			shade := (count*(len(palette)-1) + total - 1) / total // rounded up, so that a single sample shows
			s.Printf(cellLayout, palette[shade], bucketSigns[i])
		}
		s.Printf("\x1b[0m\n")
	}
}

func printLegend(s *session.Session, palette []int) {
	s.Printf("%s", rule+legend)
	for _, colour := range palette {
		s.Printf(cellLayout, colour, ' ')
	}
	s.Printf("\x1b[0m\n" + rule)
}
