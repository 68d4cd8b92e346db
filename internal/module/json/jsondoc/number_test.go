package jsondoc

import (
	"math"
	"math/big"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

func TestNumbersCompareExactly(t *testing.T) {
	texts := strings.Fields(`0 -0 1 1.0 0.5 9007199254740992 9007199254740993 9007199254740992.0 -9007199254740993
		9223372036854775807 9223372036854775808 9223372036854775808.0 -9223372036854775808 -9223372036854775808.0
		18446744073709551614 18446744073709551615 18446744073709551616 1e19 10000000000000000000 -1e19`)
	for _, a := range texts {
		for _, b := range texts {
			x, _ := new(big.Rat).SetString(a)
			y, _ := new(big.Rat).SetString(b)
			if got := mustParse(t, a).CompareNumber(mustParse(t, b)); got != x.Cmp(y) {
				t.Errorf("CompareNumber(%s, %s) = %d, want %d", a, b, got, x.Cmp(y))
			}
		}
	}
}

func TestEveryHalfFloat(t *testing.T) {
	for _, format := range []Precision{FP16, BF16} {
		for bits := 0; bits < 1<<16; bits += testkit.Cases(13, 1) {
			f := format.decode([]byte{byte(bits), byte(bits >> 8)})
			if !math.IsNaN(f) && !math.IsInf(f, 0) {
				checkNarrow(t, format, f)
			}
		}
	}
}

// checkNarrow checks the texts of an array whose only element is f.
func checkNarrow(t *testing.T, format Precision, f float64) {
	p := Parser{ArrayPrecision: format}
	array, err := p.Add([]byte("[" + strconv.FormatFloat(f, 'e', -1, 64) + "]"))
	testkit.NoError(t, err)

	loaded := mustParse(t, string(array.AppendStored(nil))).Child(0)
	if loaded.Precision() != format || math.Float64bits(loaded.Float()) != math.Float64bits(f) {
		t.Fatalf("%v of format %d is stored as %q, which does not round-trip", f, format, array.AppendStored(nil))
	}

	text := string(array.AppendText(nil))
	shown := mustParse(t, text).Child(0).Float()
	if format.round(shown) != f || printInParts(array) != text {
		t.Fatalf("%v of format %d is shown as %s, want text that round-trips, also in parts", f, format, text)
	}
	mantissa, _, _ := strings.Cut(strconv.FormatFloat(math.Abs(shown), 'e', -1, 64), "e")
	if decimals := len(mantissa) - len("1."); decimals > 0 && f != math.Trunc(f) {
		shorter, _ := strconv.ParseFloat(strconv.FormatFloat(f, 'e', decimals-1, 64), 64)
		if format.round(shorter) == f {
			t.Fatalf("%v of format %d is shown as %s, though %v would do", f, format, text, shorter)
		}
	}
}

func TestMarksChangeNoValue(t *testing.T) {
	mark := precisions[FP16].mark
	array := mustParse(t, "["+mark+"0.1,"+mark+"1,"+mark+"1e9,\r0.300048828125]")
	if got := string(array.AppendStored(nil)); got != "[0.1,1,1000000000.0,0.300048828125]" {
		t.Errorf("AppendStored = %q, want the original values without marks", got)
	}
}
