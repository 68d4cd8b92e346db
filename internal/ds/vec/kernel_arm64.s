#include "textflag.h"

// Go's assembler lacks most of these instructions. The operands are register numbers, with the
// destination last.
#define OP(code, m, n, d) WORD $(code | (m)<<16 | (n)<<5 | (d))
#define FADD4S(m, n, d)   OP(0x4e20d400, m, n, d) // 4S from 4S
#define FADD2D(m, n, d)   OP(0x4e60d400, m, n, d) // 2D from 2D
#define FADDP4S(m, n, d)  OP(0x6e20d400, m, n, d) // 4S from 4S
#define FADDP2D(m, n, d)  OP(0x6e60d400, m, n, d) // 2D from 2D
#define FSUB4S(m, n, d)   OP(0x4ea0d400, m, n, d) // 4S from 4S
#define FSUB2D(m, n, d)   OP(0x4ee0d400, m, n, d) // 2D from 2D
#define FMLA4S(m, n, d)   OP(0x4e20cc00, m, n, d) // 4S from 4S
#define FMLA2D(m, n, d)   OP(0x4e60cc00, m, n, d) // 2D from 2D
#define SMLAL(m, n, d)    OP(0x0e608000, m, n, d) // 4S from 4H
#define SMLAL2(m, n, d)   OP(0x4e608000, m, n, d) // 4S from 8H
#define SMULL(m, n, d)    OP(0x0e20c000, m, n, d) // 8H from 8B
#define SMULL2(m, n, d)   OP(0x4e20c000, m, n, d) // 8H from 16B
#define UMULL(m, n, d)    OP(0x2e20c000, m, n, d) // 8H from 8B
#define UMULL2(m, n, d)   OP(0x6e20c000, m, n, d) // 8H from 16B
#define SADALP(n, d)      OP(0x4e606800, 0, n, d) // 4S from 8H
#define UADALP(n, d)      OP(0x6e606800, 0, n, d) // 4S from 8H
#define FCVTL(n, d)       OP(0x0e217800, 0, n, d) // 4S from 4H
#define FCVTL2(n, d)      OP(0x4e217800, 0, n, d) // 4S from 8H
#define SHLL(n, d)        OP(0x2e613800, 0, n, d) // 4S from 4H
#define SHLL2(n, d)       OP(0x6e613800, 0, n, d) // 4S from 8H

// A step adds the products or the squared differences of x and y to the sum s. If the
// components have to be widened, the upper half goes to the sum t.
#define DOTF32(x, y, s, t) FMLA4S(x, y, s)
#define DOTF64(x, y, s, t) FMLA2D(x, y, s)
#define DOTI16(x, y, s, t) SMLAL(x, y, s); SMLAL2(x, y, t)
#define DOTI8(x, y, s, t)  SMULL(x, y, 24); SMULL2(x, y, 25); SADALP(24, s); SADALP(25, t)
#define DOTU8(x, y, s, t)  UMULL(x, y, 24); UMULL2(x, y, 25); UADALP(24, s); UADALP(25, t)
#define L2F32(x, y, s, t)  FSUB4S(x, y, y); FMLA4S(y, y, s)
#define L2F64(x, y, s, t)  FSUB2D(x, y, y); FMLA2D(y, y, s)

#define WIDEN(LOW, HIGH, STEP, x, y, s, t) \
	LOW(x, 24); \
	LOW(y, 25); \
	HIGH(x, 26); \
	HIGH(y, 27); \
	STEP(24, 25, s, s); \
	STEP(26, 27, t, t)

#define DOTBF16(x, y, s, t) WIDEN(SHLL, SHLL2, DOTF32, x, y, s, t)
#define DOTF16(x, y, s, t)  WIDEN(FCVTL, FCVTL2, DOTF32, x, y, s, t)
#define L2BF16(x, y, s, t)  WIDEN(SHLL, SHLL2, L2F32, x, y, s, t)
#define L2F16(x, y, s, t)   WIDEN(FCVTL, FCVTL2, L2F32, x, y, s, t)

// LOOP sums over the arguments, into V0 to V3. It takes 64 bytes at a time, after 32 if
// there is such a remainder.
#define LOOP(STEP) \
	MOVD a+0(FP), R0; \
	MOVD b+8(FP), R1; \
	MOVD n+16(FP), R2; \
	VMOVI $0, V0.B16; \
	VMOVI $0, V1.B16; \
	VMOVI $0, V2.B16; \
	VMOVI $0, V3.B16; \
	TBZ $5, R2, four; \
	VLD1.P 32(R0), [V16.B16, V17.B16]; \
	VLD1.P 32(R1), [V20.B16, V21.B16]; \
	STEP(16, 20, 0, 2); \
	STEP(17, 21, 1, 3); \
	SUBS $32, R2; \
	BEQ done; \
four: \
	VLD1.P 64(R0), [V16.B16, V17.B16, V18.B16, V19.B16]; \
	VLD1.P 64(R1), [V20.B16, V21.B16, V22.B16, V23.B16]; \
	STEP(16, 20, 0, 2); \
	STEP(17, 21, 1, 3); \
	STEP(18, 22, 2, 0); \
	STEP(19, 23, 3, 1); \
	SUBS $64, R2; \
	BNE four; \
done: \
	NOP

// These add up the lanes of V0 to V3, into a float64 in F0.
#define SUMF32 \
	FADD4S(1, 0, 0); \
	FADD4S(3, 2, 2); \
	FADD4S(2, 0, 0); \
	FADDP4S(0, 0, 0); \
	FADDP4S(0, 0, 0); \
	FCVTSD F0, F0

#define SUMF64 \
	FADD2D(1, 0, 0); \
	FADD2D(3, 2, 2); \
	FADD2D(2, 0, 0); \
	FADDP2D(0, 0, 0)

#define SUMINT \
	VADD V1.S4, V0.S4, V0.S4; \
	VADD V3.S4, V2.S4, V2.S4; \
	VADD V2.S4, V0.S4, V0.S4; \
	VADDV V0.S4, V0; \
	VMOV V0.S[0], R0; \
	SCVTFWD R0, F0

TEXT ·dotF32NEON(SB), NOSPLIT, $0-32
	LOOP(DOTF32)
	SUMF32
	FMOVD F0, ret+24(FP)
	RET

TEXT ·dotF64NEON(SB), NOSPLIT, $0-32
	LOOP(DOTF64)
	SUMF64
	FMOVD F0, ret+24(FP)
	RET

TEXT ·dotBF16NEON(SB), NOSPLIT, $0-32
	LOOP(DOTBF16)
	SUMF32
	FMOVD F0, ret+24(FP)
	RET

TEXT ·dotF16NEON(SB), NOSPLIT, $0-32
	LOOP(DOTF16)
	SUMF32
	FMOVD F0, ret+24(FP)
	RET

TEXT ·dotI8NEON(SB), NOSPLIT, $0-32
	LOOP(DOTI8)
	SUMINT
	FMOVD F0, ret+24(FP)
	RET

TEXT ·dotU8NEON(SB), NOSPLIT, $0-32
	LOOP(DOTU8)
	SUMINT
	FMOVD F0, ret+24(FP)
	RET

TEXT ·dotI16NEON(SB), NOSPLIT, $0-32
	LOOP(DOTI16)
	SUMINT
	FMOVD F0, ret+24(FP)
	RET

TEXT ·l2F32NEON(SB), NOSPLIT, $0-32
	LOOP(L2F32)
	SUMF32
	FMOVD F0, ret+24(FP)
	RET

TEXT ·l2F64NEON(SB), NOSPLIT, $0-32
	LOOP(L2F64)
	SUMF64
	FMOVD F0, ret+24(FP)
	RET

TEXT ·l2BF16NEON(SB), NOSPLIT, $0-32
	LOOP(L2BF16)
	SUMF32
	FMOVD F0, ret+24(FP)
	RET

TEXT ·l2F16NEON(SB), NOSPLIT, $0-32
	LOOP(L2F16)
	SUMF32
	FMOVD F0, ret+24(FP)
	RET
