#include "textflag.h"

// Each kernel is a loop over a way to load components and a way to add them up. It keeps
// four sums, so that no addition waits for the one before.

// These load components into r, as float32, float64 or int16.
#define WHOLE(m, r) VMOVUPS m, r
#define F32(m, r)   VCVTPS2PD m, r
#define BF16(m, r)  VPMOVZXWD m, r; VPSLLD $16, r, r
#define F16(m, r)   VCVTPH2PS m, r
#define I8(m, r)    VPMOVSXBW m, r
#define U8(m, r)    VPMOVZXBW m, r

// These add the products or the squared differences of x and y to sum.
#define DOTPS(x, y, sum) VFMADD231PS x, y, sum
#define DOTPD(x, y, sum) VFMADD231PD x, y, sum
#define DOTW(x, y, sum)  VPMADDWD x, y, y; VPADDD y, sum, sum
#define L2PS(x, y, sum)  VSUBPS x, y, y; VFMADD231PS y, y, sum
#define L2PD(x, y, sum)  VSUBPD x, y, y; VFMADD231PD y, y, sum

// These add up the lanes of Y0, into a float64 in X0.
#define FOLD(ADD) \
	VEXTRACTF128 $1, Y0, X1; \
	ADD X1, X0, X0; \
	VPSHUFD $0xee, X0, X1; \
	ADD X1, X0, X0

#define SUMPD FOLD(VADDPD)
#define SUMPS FOLD(VADDPS); VMOVSHDUP X0, X1; VADDSS X1, X0, X0; VCVTSS2SD X0, X0, X0
#define SUMD  FOLD(VPADDD); VMOVSHDUP X0, X1; VPADDD X1, X0, X0; VCVTDQ2PD X0, X0

// LOOP sums over the CX bytes at SI and DI, into s0. A LOAD takes w bytes.
#define LOOP(LOAD, w, STEP, ADD, s0, s1, s2, s3, x, y) \
	VPXOR X0, X0, X0; \
	VPXOR X1, X1, X1; \
	VPXOR X2, X2, X2; \
	VPXOR X3, X3, X3; \
	CMPQ CX, $(4*w); \
	JB one; \
four: \
	LOAD((0*w)(SI), x); \
	LOAD((0*w)(DI), y); \
	STEP(x, y, s0); \
	LOAD((1*w)(SI), x); \
	LOAD((1*w)(DI), y); \
	STEP(x, y, s1); \
	LOAD((2*w)(SI), x); \
	LOAD((2*w)(DI), y); \
	STEP(x, y, s2); \
	LOAD((3*w)(SI), x); \
	LOAD((3*w)(DI), y); \
	STEP(x, y, s3); \
	ADDQ $(4*w), SI; \
	ADDQ $(4*w), DI; \
	SUBQ $(4*w), CX; \
	CMPQ CX, $(4*w); \
	JAE four; \
	ADD s1, s0, s0; \
	ADD s3, s2, s2; \
	ADD s2, s0, s0; \
	TESTQ CX, CX; \
	JZ done; \
one: \
	LOAD((0*w)(SI), x); \
	LOAD((0*w)(DI), y); \
	STEP(x, y, s0); \
	ADDQ $w, SI; \
	ADDQ $w, DI; \
	SUBQ $w, CX; \
	JNZ one; \
done: \
	NOP

#define ARGUMENTS \
	MOVQ a+0(FP), SI; \
	MOVQ b+8(FP), DI; \
	MOVQ n+16(FP), CX

#define AVX2(LOAD, w, STEP, ADD, SUM) \
	LOOP(LOAD, w, STEP, ADD, Y0, Y1, Y2, Y3, Y4, Y5); \
	SUM

#define AVX512(LOAD, w, STEP, ADD, SUM) \
	LOOP(LOAD, w, STEP, ADD, Z0, Z1, Z2, Z3, Z4, Z5); \
	VEXTRACTF64X4 $1, Z0, Y1; \
	ADD Y1, Y0, Y0; \
	SUM

// LEVELS sums over two codes of CX bytes with two levels. It adds the products of the coarse parts
// into s0, those of a coarse part and a residual into s1, and those of the residuals into s2.
#define LEVELS(w, s0, s1, s2, x, xRest, y, yRest, product) \
	SUBQ $8, CX; \
	SHRQ $1, CX; \
	LEAQ 8(CX), DX; \
	VPXOR X0, X0, X0; \
	VPXOR X1, X1, X1; \
	VPXOR X2, X2, X2; \
levels: \
	I8((SI), x); \
	I8((DI), y); \
	I8((SI)(DX*1), xRest); \
	I8((DI)(DX*1), yRest); \
	VPMADDWD x, yRest, product; \
	VPADDD product, s1, s1; \
	DOTW(y, x, s0); \
	DOTW(xRest, y, s1); \
	DOTW(xRest, yRest, s2); \
	ADDQ $w, SI; \
	ADDQ $w, DI; \
	SUBQ $w, CX; \
	JNZ levels

// These add the upper half of a register of int32 to its lower half.
#define HALVEZ(z, y) VEXTRACTI64X4 $1, z, Y3; VPADDD Y3, y, y
#define HALVEY(y, x) VEXTRACTI128 $1, y, X3; VPADDD X3, x, x

// SUMLEVELS adds up the lanes of (Y0 × 256 + Y1) × 256 + Y2, into a float64 in X0.
#define SUMLEVELS \
	HALVEY(Y0, X0); \
	HALVEY(Y1, X1); \
	HALVEY(Y2, X2); \
	VPMOVSXDQ X0, Y0; \
	VPMOVSXDQ X1, Y1; \
	VPMOVSXDQ X2, Y2; \
	VPSLLQ $16, Y0, Y0; \
	VPSLLQ $8, Y1, Y1; \
	VPADDQ Y1, Y0, Y0; \
	VPADDQ Y2, Y0, Y0; \
	FOLD(VPADDQ); \
	VMOVQ X0, AX; \
	VCVTSI2SDQ AX, X0, X0

#define TWOLEVELAVX2 \
	LEVELS(16, Y0, Y1, Y2, Y3, Y4, Y5, Y6, Y7); \
	SUMLEVELS

#define TWOLEVELAVX512 \
	LEVELS(32, Z0, Z1, Z2, Z3, Z4, Z5, Z6, Z7); \
	HALVEZ(Z0, Y0); \
	HALVEZ(Z1, Y1); \
	HALVEZ(Z2, Y2); \
	SUMLEVELS

// BATCH measures code R11 while it loads code R11+16 with its trailer, or 512 bytes of that. It prefetches
// into the L2 cache, which can have more misses in flight than the L1 cache.
#define BATCH(KERNEL) \
	MOVQ sums_base+0(FP), R8; \
	MOVQ codes_base+32(FP), R9; \
	MOVQ codes_len+40(FP), R10; \
	MOVQ $512, R12; \
	CMPQ R12, n+56(FP); \
	CMOVQGT n+56(FP), R12; \
	MOVQ $-16, R11; \
code: \
	LEAQ 16(R11), AX; \
	CMPQ AX, R10; \
	JAE measure; \
	MOVQ (R9)(AX*8), AX; \
	LEAQ (AX)(R12*1), BX; \
line: \
	PREFETCHT1 (AX); \
	ADDQ $64, AX; \
	CMPQ AX, BX; \
	JB line; \
	PREFETCHT1 (BX); \
measure: \
	TESTQ R11, R11; \
	JS next; \
	MOVQ a+24(FP), SI; \
	MOVQ (R9)(R11*8), DI; \
	MOVQ n+56(FP), CX; \
	KERNEL; \
	VMOVSD X0, (R8)(R11*8); \
next: \
	INCQ R11; \
	CMPQ R11, R10; \
	JLT code; \
	VZEROUPPER

TEXT ·dotF32AVX2(SB), NOSPLIT, $0-32
	ARGUMENTS
	AVX2(WHOLE, 32, DOTPS, VADDPS, SUMPS)
	VZEROUPPER
	MOVSD X0, ret+24(FP)
	RET

TEXT ·dotF64AVX2(SB), NOSPLIT, $0-32
	ARGUMENTS
	AVX2(WHOLE, 32, DOTPD, VADDPD, SUMPD)
	VZEROUPPER
	MOVSD X0, ret+24(FP)
	RET

TEXT ·dotBF16AVX2(SB), NOSPLIT, $0-32
	ARGUMENTS
	AVX2(BF16, 16, DOTPS, VADDPS, SUMPS)
	VZEROUPPER
	MOVSD X0, ret+24(FP)
	RET

TEXT ·dotF16AVX2(SB), NOSPLIT, $0-32
	ARGUMENTS
	AVX2(F16, 16, DOTPS, VADDPS, SUMPS)
	VZEROUPPER
	MOVSD X0, ret+24(FP)
	RET

TEXT ·dotI8AVX2(SB), NOSPLIT, $0-32
	ARGUMENTS
	AVX2(I8, 16, DOTW, VPADDD, SUMD)
	VZEROUPPER
	MOVSD X0, ret+24(FP)
	RET

TEXT ·dotU8AVX2(SB), NOSPLIT, $0-32
	ARGUMENTS
	AVX2(U8, 16, DOTW, VPADDD, SUMD)
	VZEROUPPER
	MOVSD X0, ret+24(FP)
	RET

TEXT ·dotI16AVX2(SB), NOSPLIT, $0-32
	ARGUMENTS
	AVX2(WHOLE, 32, DOTW, VPADDD, SUMD)
	VZEROUPPER
	MOVSD X0, ret+24(FP)
	RET

TEXT ·l2F32AVX2(SB), NOSPLIT, $0-32
	ARGUMENTS
	AVX2(WHOLE, 32, L2PS, VADDPS, SUMPS)
	VZEROUPPER
	MOVSD X0, ret+24(FP)
	RET

TEXT ·l2F64AVX2(SB), NOSPLIT, $0-32
	ARGUMENTS
	AVX2(WHOLE, 32, L2PD, VADDPD, SUMPD)
	VZEROUPPER
	MOVSD X0, ret+24(FP)
	RET

TEXT ·l2BF16AVX2(SB), NOSPLIT, $0-32
	ARGUMENTS
	AVX2(BF16, 16, L2PS, VADDPS, SUMPS)
	VZEROUPPER
	MOVSD X0, ret+24(FP)
	RET

TEXT ·l2F16AVX2(SB), NOSPLIT, $0-32
	ARGUMENTS
	AVX2(F16, 16, L2PS, VADDPS, SUMPS)
	VZEROUPPER
	MOVSD X0, ret+24(FP)
	RET

TEXT ·dotF32AVX512(SB), NOSPLIT, $0-32
	ARGUMENTS
	AVX512(WHOLE, 64, DOTPS, VADDPS, SUMPS)
	VZEROUPPER
	MOVSD X0, ret+24(FP)
	RET

TEXT ·dotF64AVX512(SB), NOSPLIT, $0-32
	ARGUMENTS
	AVX512(WHOLE, 64, DOTPD, VADDPD, SUMPD)
	VZEROUPPER
	MOVSD X0, ret+24(FP)
	RET

TEXT ·dotBF16AVX512(SB), NOSPLIT, $0-32
	ARGUMENTS
	AVX512(BF16, 32, DOTPS, VADDPS, SUMPS)
	VZEROUPPER
	MOVSD X0, ret+24(FP)
	RET

TEXT ·dotF16AVX512(SB), NOSPLIT, $0-32
	ARGUMENTS
	AVX512(F16, 32, DOTPS, VADDPS, SUMPS)
	VZEROUPPER
	MOVSD X0, ret+24(FP)
	RET

TEXT ·dotI8AVX512(SB), NOSPLIT, $0-32
	ARGUMENTS
	AVX512(I8, 32, DOTW, VPADDD, SUMD)
	VZEROUPPER
	MOVSD X0, ret+24(FP)
	RET

TEXT ·dotU8AVX512(SB), NOSPLIT, $0-32
	ARGUMENTS
	AVX512(U8, 32, DOTW, VPADDD, SUMD)
	VZEROUPPER
	MOVSD X0, ret+24(FP)
	RET

TEXT ·dotI16AVX512(SB), NOSPLIT, $0-32
	ARGUMENTS
	AVX512(WHOLE, 64, DOTW, VPADDD, SUMD)
	VZEROUPPER
	MOVSD X0, ret+24(FP)
	RET

TEXT ·l2F32AVX512(SB), NOSPLIT, $0-32
	ARGUMENTS
	AVX512(WHOLE, 64, L2PS, VADDPS, SUMPS)
	VZEROUPPER
	MOVSD X0, ret+24(FP)
	RET

TEXT ·l2F64AVX512(SB), NOSPLIT, $0-32
	ARGUMENTS
	AVX512(WHOLE, 64, L2PD, VADDPD, SUMPD)
	VZEROUPPER
	MOVSD X0, ret+24(FP)
	RET

TEXT ·l2BF16AVX512(SB), NOSPLIT, $0-32
	ARGUMENTS
	AVX512(BF16, 32, L2PS, VADDPS, SUMPS)
	VZEROUPPER
	MOVSD X0, ret+24(FP)
	RET

TEXT ·l2F16AVX512(SB), NOSPLIT, $0-32
	ARGUMENTS
	AVX512(F16, 32, L2PS, VADDPS, SUMPS)
	VZEROUPPER
	MOVSD X0, ret+24(FP)
	RET

TEXT ·dotsI8AVX2(SB), NOSPLIT, $0-64
	BATCH(AVX2(I8, 16, DOTW, VPADDD, SUMD))
	RET

TEXT ·dotsI16AVX2(SB), NOSPLIT, $0-64
	BATCH(AVX2(WHOLE, 32, DOTW, VPADDD, SUMD))
	RET

TEXT ·dotsI8AVX512(SB), NOSPLIT, $0-64
	BATCH(AVX512(I8, 32, DOTW, VPADDD, SUMD))
	RET

TEXT ·dotsI16AVX512(SB), NOSPLIT, $0-64
	BATCH(AVX512(WHOLE, 64, DOTW, VPADDD, SUMD))
	RET

TEXT ·dotTwoLevelAVX2(SB), NOSPLIT, $0-32
	ARGUMENTS
	TWOLEVELAVX2
	VZEROUPPER
	MOVSD X0, ret+24(FP)
	RET

TEXT ·dotsTwoLevelAVX2(SB), NOSPLIT, $0-64
	BATCH(TWOLEVELAVX2)
	RET

TEXT ·dotTwoLevelAVX512(SB), NOSPLIT, $0-32
	ARGUMENTS
	TWOLEVELAVX512
	VZEROUPPER
	MOVSD X0, ret+24(FP)
	RET

TEXT ·dotsTwoLevelAVX512(SB), NOSPLIT, $0-64
	BATCH(TWOLEVELAVX512)
	RET

TEXT ·normalizeF32AVX2(SB), NOSPLIT, $0-16
	MOVQ c+0(FP), SI
	MOVQ SI, DI
	MOVQ n+8(FP), CX
	AVX2(F32, 16, DOTPD, VADDPD, SUMPD) // it leaves DI at the end
	VSQRTSD X0, X0, X0
	VCVTSD2SS X0, X0, X0
	VBROADCASTSS X0, Y0
	MOVQ c+0(FP), SI

divide:
	VMOVUPS (SI), Y1
	VDIVPS Y0, Y1, Y1
	VMOVUPS Y1, (SI)
	ADDQ $32, SI
	CMPQ SI, DI
	JB divide
	VZEROUPPER
	RET
