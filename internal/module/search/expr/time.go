package expr

import (
	"math"
	"strings"
	"time"

	"github.com/itchyny/timefmt-go"
)

// maxTimeText bounds the layouts and the texts of times, in bytes.
const maxTimeText = 1023

// timeOf reads Unix seconds. All times are in UTC.
func timeOf(v Value) (t time.Time, ok bool) {
	seconds := floatOrNaN(v)
	return time.Unix(int64(seconds), 0).UTC(), math.Abs(seconds) < 1<<55
}

// calendar makes an expression function that applies part to a Unix timestamp. It returns NULL for a negative or
// invalid timestamp.
func calendar[T ~int | ~int64](part func(time.Time) T) body {
	return func(_ *frame, a []Value) Value {
		if t, ok := timeOf(a[0]); ok && floatOrNaN(a[0]) >= 0 {
			return Number(float64(part(t)))
		}
		return Null()
	}
}

func startOf(unit time.Duration) body {
	return calendar(func(t time.Time) int64 { return t.Truncate(unit).Unix() })
}

func startOfMonth(t time.Time) int64 {
	return time.Date(t.Year(), t.Month(), 1, 0, 0, 0, 0, time.UTC).Unix()
}

// formatTime is timefmt(seconds [, layout]), with the layouts of strftime. It gives NULL if it cannot format the time.
func formatTime(_ *frame, a []Value) Value {
	layout := layoutIn(a)
	if t, ok := timeOf(a[0]); ok && len(layout) <= maxTimeText {
		if text := timefmt.Format(t.In(gmt), layout); text != "" && len(text) <= maxTimeText {
			return String(text)
		}
	}
	return Null()
}

// layoutIn returns the second argument, or else the default.
func layoutIn(a []Value) string {
	if len(a) > 1 {
		return a[1].text
	}
	return "%FT%TZ"
}

// gmt is UTC under the name that C gives it.
var gmt = time.FixedZone("GMT", 0)

// parseTime implements parsetime(). Like strptime, it ignores trailing text. The timefmt library rejects that, so
// parseTime tries ever shorter prefixes.
func parseTime(_ *frame, a []Value) Value {
	text, layout := strings.TrimLeft(a[0].text, " "), layoutIn(a)
	for n := min(len(text), len(layout)+64); n > 0 && len(layout) <= maxTimeText; n-- {
		cutsNumber := n < len(text) && isDigit(text[n-1]) && isDigit(text[n])
		if cutsNumber {
			continue
		}
		if t, err := timefmt.Parse(text[:n], layout); err == nil {
			return Number(float64(t.Unix()))
		}
	}
	return Null()
}
