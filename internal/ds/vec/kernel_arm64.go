package vec

var assembly = []kernels{
	{
		name: "NEON", usable: true, block: 32,
		dot: [...]kernel{dotF32NEON, dotF64NEON, dotBF16NEON, dotF16NEON, dotI8NEON, dotU8NEON, dotI16NEON},
		l2:  [...]kernel{l2F32NEON, l2F64NEON, l2BF16NEON, l2F16NEON},
	},
}

func dotF32NEON(a, b *byte, n int) float64
func dotF64NEON(a, b *byte, n int) float64
func dotBF16NEON(a, b *byte, n int) float64
func dotF16NEON(a, b *byte, n int) float64
func dotI8NEON(a, b *byte, n int) float64
func dotU8NEON(a, b *byte, n int) float64
func dotI16NEON(a, b *byte, n int) float64
func l2F32NEON(a, b *byte, n int) float64
func l2F64NEON(a, b *byte, n int) float64
func l2BF16NEON(a, b *byte, n int) float64
func l2F16NEON(a, b *byte, n int) float64
