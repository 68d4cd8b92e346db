package num

import (
	"math"
	"math/big"
	"testing"

	"sigrun/internal/base/rng"
)

var (
	inf    = math.Inf(1)
	nan    = math.NaN()
	minus0 = math.Copysign(0, -1)
)

func same(a, b float64) bool { return math.Float64bits(a) == math.Float64bits(b) || a != a && b != b }

// TestPow checks x^y against the results of a real server on x86.
func TestPow(t *testing.T) {
	const tiny = math.SmallestNonzeroFloat64
	for _, tt := range []struct{ x, y, want float64 }{
		{8, 1. / 3, 2},
		{13, 17, 8650415919381338112},
		{10, 22, 1e22},
		{10, -3, 1e-3},
		{1.1, 10, 2.5937424601000023},
		{1.5, -1750, 6.92303699783318e-309},
		{1.5, -1800, 1.0857597e-317},
		{2, -1074, tiny},
		{2, -1075, 0},
		{2, 1023, 0x1p1023},
		{2, 1024, inf},
		{-2, 1025, -inf},
		{tiny, 0.5, 0x1p-537},
		{tiny, -1, inf},
		{-8, 1. / 3, nan},
		{-8, 3, -512},
		{-8, -3, -1. / 512},
		{nan, 0, 1},
		{1, nan, 1},
		{nan, 1, nan},
		{-1, inf, 1},
		{0.5, inf, 0},
		{0.5, -inf, inf},
		{minus0, -3, -inf},
		{minus0, 3, minus0},
		{minus0, 0.5, 0},
		{-inf, 3, -inf},
		{-inf, 0.5, inf},
		{-inf, -3, minus0},
	} {
		if got := Pow(tt.x, tt.y); !same(got, tt.want) {
			t.Errorf("%v^%v is %v, want %v", tt.x, tt.y, got, tt.want)
		}
	}
}

// TestFunctions checks the math functions other than Pow against the results of a real server on x86.
func TestFunctions(t *testing.T) {
	for _, tt := range []struct {
		name      string
		f         func(float64) float64
		x, result float64
	}{
		{"exp", Exp, 1, math.E},
		{"exp", Exp, -745, 5e-324},
		{"exp", Exp, -inf, 0},
		{"exp", Exp, 710, inf},
		{"log", Log, 0, -inf},
		{"log", Log, 1, 0},
		{"log", Log, inf, inf},
		{"log", Log, -1, nan},
		{"log10", Log10, 1e15, 15},
		{"log10", Log10, 0.1, -1},
		{"log10", Log10, 5e-324, -323.3062153431158},
		{"log10", Log10, -1, nan},
		{"sin", Sin, math.Pi, 1.2246467991473532e-16},
		{"sin", Sin, 1e9, 0.5458434494486996},
		{"sin", Sin, minus0, minus0},
		{"sin", Sin, inf, nan},
		{"cos", Cos, 0, 1},
		{"tan", Tan, math.Pi / 2, 1.633123935319537e16},
		{"asin", Asin, 1, math.Pi / 2},
		{"asin", Asin, minus0, minus0},
		{"acos", Acos, 0.1, 1.4706289056333368},
		{"acos", Acos, -1, math.Pi},
		{"acos", Acos, 2, nan},
		{"atan", Atan, -inf, -math.Pi / 2},
		{"atan", Atan, minus0, minus0},
		{"sinh", Sinh, 1, 1.1752011936438014},
		{"sinh", Sinh, -711, -inf},
		{"cosh", Cosh, 1, 1.5430806348152437},
		{"tanh", Tanh, 0.5, 0.46211715726000974},
		{"tanh", Tanh, -30, -1},
	} {
		if got := tt.f(tt.x); !same(got, tt.result) {
			t.Errorf("%s(%v) is %v, want %v", tt.name, tt.x, got, tt.result)
		}
	}
	if got := Atan2(-1e-300, -1e300); got != -math.Pi {
		t.Errorf("Atan2(-1e-300, -1e300) = %v, want -Pi", got)
	}
}

// long makes numbers with 300 bits, which decide how a double is rounded.
func long(x float64) *big.Float { return new(big.Float).SetPrec(300).SetFloat64(x) }

func add(x, y *big.Float) *big.Float { return long(0).Add(x, y) }
func sub(x, y *big.Float) *big.Float { return long(0).Sub(x, y) }
func mul(x, y *big.Float) *big.Float { return long(0).Mul(x, y) }
func quo(x, y *big.Float) *big.Float { return long(0).Quo(x, y) }

// series is the sum of x^n/n! for every step-th n from first on; alternating if sign is -1.
func series(x *big.Float, first, step int, sign float64) *big.Float {
	term, total := long(1), long(0)
	for n := 0; term.Sign() != 0 && term.MantExp(nil) > -250; n++ {
		if n%step == first {
			total = add(total, term)
		}
		term = quo(mul(term, x), long(float64(n+1)))
		if n%step == step-1 {
			term = mul(term, long(sign))
		}
	}
	return total
}

func exactExp(x *big.Float) *big.Float { // scales x down, because the series converges fast only near 0
	y := series(quo(x, long(1024)), 0, 1, 1)
	for range 10 {
		y = mul(y, y)
	}
	return y
}

func exactLog(x *big.Float) *big.Float {
	f, _ := x.Float64()
	y := long(math.Log(f))
	for range 3 { // each Newton step doubles the correct bits
		y = add(y, sub(mul(x, exactExp(long(0).Neg(y))), long(1)))
	}
	return y
}

func exactSin(x *big.Float) *big.Float { return series(x, 1, 2, -1) }
func exactCos(x *big.Float) *big.Float { return series(x, 0, 2, -1) }

func exactAtan2(y, x *big.Float) *big.Float {
	a, _ := y.Float64()
	b, _ := x.Float64()
	t := long(math.Atan2(a, b))
	for range 3 {
		s, c := exactSin(t), exactCos(t)
		t = add(t, quo(sub(mul(y, c), mul(x, s)), add(mul(x, c), mul(y, s))))
	}
	return t
}

func exactLeg(x *big.Float) *big.Float { return long(0).Sqrt(sub(long(1), mul(x, x))) }

// TestRounding checks that results are within 0.51 units in the last place of the exact value.
func TestRounding(t *testing.T) {
	seed := rng.NewRandom().Uint64()
	t.Logf("seed %d", seed)
	r := rng.New(seed)
	between := func(low, high float64) float64 { return low + r.Float64()*(high-low) }
	for range 50 {
		x, y, angle, part := between(0, 30), between(-50, 50), between(-40, 40), between(-1, 1)
		near := 1 + part*math.Ldexp(1, -int(r.Uint64n(50)))
		for _, tt := range []struct {
			name  string
			x, y  float64
			got   float64
			exact *big.Float
		}{
			{"exp", y, 0, Exp(y), exactExp(long(y))},
			{"log", x, 0, Log(x), exactLog(long(x))},
			{"log", near, 0, Log(near), exactLog(long(near))},
			{"pow", x, y, Pow(x, y), exactExp(mul(exactLog(long(x)), long(y)))},
			{"pow", x, math.Trunc(y), Pow(x, math.Trunc(y)), exactExp(mul(exactLog(long(x)), long(math.Trunc(y))))},
			{"sin", angle, 0, Sin(angle), exactSin(long(angle))},
			{"cos", angle, 0, Cos(angle), exactCos(long(angle))},
			{"tan", angle, 0, Tan(angle), quo(exactSin(long(angle)), exactCos(long(angle)))},
			{"atan2", y, angle, Atan2(y, angle), exactAtan2(long(y), long(angle))},
			{"asin", part, 0, Asin(part), exactAtan2(long(part), exactLeg(long(part)))},
			{"acos", part, 0, Acos(part), exactAtan2(exactLeg(long(part)), long(part))},
		} {
			distance := math.Nextafter(math.Abs(tt.got), inf) - math.Abs(tt.got)
			if off, _ := sub(tt.exact, long(tt.got)).Float64(); math.Abs(off) > 0.51*distance {
				t.Errorf("%s(%v, %v) is %v, off by %v of a unit in the last place",
					tt.name, tt.x, tt.y, tt.got, off/distance)
			}
		}
	}
}

// Bloom filters and t-digests are sized by Log, on each replica again. A fused multiply-add would change these bits.
func TestLogIsTheSameOnAllProcessors(t *testing.T) {
	const want = 0xd8829f1fc772309f
	var got uint64
	for n := 1.0; n < 10_000; n++ {
		log := logPair(n / 777)
		got = (got*31+math.Float64bits(log.hi))*31 + math.Float64bits(log.lo)
	}
	if got != want {
		t.Errorf("the checksum of the logarithms is %#x, want %#x", got, uint64(want))
	}
}
