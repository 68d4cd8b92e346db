package vec

import "golang.org/x/sys/cpu"

// assembly lists the fastest kernels first. Every processor with AVX2 and FMA also has F16C.
var assembly = []kernels{
	{
		name: "AVX512", usable: cpu.X86.HasAVX512F && cpu.X86.HasAVX512BW, block: 64,
		dot: [...]kernel{
			dotF32AVX512, dotF64AVX512, dotBF16AVX512, dotF16AVX512, dotI8AVX512, dotU8AVX512, dotI16AVX512,
		},
		l2:   [...]kernel{l2F32AVX512, l2F64AVX512, l2BF16AVX512, l2F16AVX512},
		dots: [numTypes]batchKernel{Int8: dotsI8AVX512, int16Type: dotsI16AVX512},

		twoLevel: dotTwoLevelAVX512, twoLevels: dotsTwoLevelAVX512, normalize: normalizeF32AVX2,
	},
	{
		name: "AVX2", usable: cpu.X86.HasAVX2 && cpu.X86.HasFMA, block: 32,
		dot: [...]kernel{
			dotF32AVX2, dotF64AVX2, dotBF16AVX2, dotF16AVX2, dotI8AVX2, dotU8AVX2, dotI16AVX2,
		},
		l2:   [...]kernel{l2F32AVX2, l2F64AVX2, l2BF16AVX2, l2F16AVX2},
		dots: [numTypes]batchKernel{Int8: dotsI8AVX2, int16Type: dotsI16AVX2},

		twoLevel: dotTwoLevelAVX2, twoLevels: dotsTwoLevelAVX2, normalize: normalizeF32AVX2,
	},
}

func dotF32AVX512(a, b *byte, n int) float64
func dotF64AVX512(a, b *byte, n int) float64
func dotBF16AVX512(a, b *byte, n int) float64
func dotF16AVX512(a, b *byte, n int) float64
func dotI8AVX512(a, b *byte, n int) float64
func dotU8AVX512(a, b *byte, n int) float64
func dotI16AVX512(a, b *byte, n int) float64
func dotTwoLevelAVX512(a, b *byte, n int) float64
func l2F32AVX512(a, b *byte, n int) float64
func l2F64AVX512(a, b *byte, n int) float64
func l2BF16AVX512(a, b *byte, n int) float64
func l2F16AVX512(a, b *byte, n int) float64

func dotF32AVX2(a, b *byte, n int) float64
func dotF64AVX2(a, b *byte, n int) float64
func dotBF16AVX2(a, b *byte, n int) float64
func dotF16AVX2(a, b *byte, n int) float64
func dotI8AVX2(a, b *byte, n int) float64
func dotU8AVX2(a, b *byte, n int) float64
func dotI16AVX2(a, b *byte, n int) float64
func dotTwoLevelAVX2(a, b *byte, n int) float64
func l2F32AVX2(a, b *byte, n int) float64
func l2F64AVX2(a, b *byte, n int) float64
func l2BF16AVX2(a, b *byte, n int) float64
func l2F16AVX2(a, b *byte, n int) float64

func normalizeF32AVX2(c *byte, n int)

func dotsI8AVX512(sums []float64, a *byte, codes []Code, n int)
func dotsI16AVX512(sums []float64, a *byte, codes []Code, n int)
func dotsTwoLevelAVX512(sums []float64, a *byte, codes []Code, n int)

func dotsI8AVX2(sums []float64, a *byte, codes []Code, n int)
func dotsI16AVX2(sums []float64, a *byte, codes []Code, n int)
func dotsTwoLevelAVX2(sums []float64, a *byte, codes []Code, n int)
