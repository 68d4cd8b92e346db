#include "textflag.h"

// Each kernel is a loop over a way to load components and a way to add them up. It keeps
// four sums, so that no addition waits for the one before.

// These load components into r, as float32, float64 or int16.
#define WHOLE(m, r) VMOVUPS m, r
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
	ARGUMENTS; \
	LOOP(LOAD, w, STEP, ADD, Y0, Y1, Y2, Y3, Y4, Y5); \
	SUM; \
	VZEROUPPER

#define AVX512(LOAD, w, STEP, ADD, SUM) \
	ARGUMENTS; \
	LOOP(LOAD, w, STEP, ADD, Z0, Z1, Z2, Z3, Z4, Z5); \
	VEXTRACTF64X4 $1, Z0, Y1; \
	ADD Y1, Y0, Y0; \
	SUM; \
	VZEROUPPER

TEXT ·dotF32AVX2(SB), NOSPLIT, $0-32
	AVX2(WHOLE, 32, DOTPS, VADDPS, SUMPS)
	MOVSD X0, ret+24(FP)
	RET

TEXT ·dotF64AVX2(SB), NOSPLIT, $0-32
	AVX2(WHOLE, 32, DOTPD, VADDPD, SUMPD)
	MOVSD X0, ret+24(FP)
	RET

TEXT ·dotBF16AVX2(SB), NOSPLIT, $0-32
	AVX2(BF16, 16, DOTPS, VADDPS, SUMPS)
	MOVSD X0, ret+24(FP)
	RET

TEXT ·dotF16AVX2(SB), NOSPLIT, $0-32
	AVX2(F16, 16, DOTPS, VADDPS, SUMPS)
	MOVSD X0, ret+24(FP)
	RET

TEXT ·dotI8AVX2(SB), NOSPLIT, $0-32
	AVX2(I8, 16, DOTW, VPADDD, SUMD)
	MOVSD X0, ret+24(FP)
	RET

TEXT ·dotU8AVX2(SB), NOSPLIT, $0-32
	AVX2(U8, 16, DOTW, VPADDD, SUMD)
	MOVSD X0, ret+24(FP)
	RET

TEXT ·dotI16AVX2(SB), NOSPLIT, $0-32
	AVX2(WHOLE, 32, DOTW, VPADDD, SUMD)
	MOVSD X0, ret+24(FP)
	RET

TEXT ·l2F32AVX2(SB), NOSPLIT, $0-32
	AVX2(WHOLE, 32, L2PS, VADDPS, SUMPS)
	MOVSD X0, ret+24(FP)
	RET

TEXT ·l2F64AVX2(SB), NOSPLIT, $0-32
	AVX2(WHOLE, 32, L2PD, VADDPD, SUMPD)
	MOVSD X0, ret+24(FP)
	RET

TEXT ·l2BF16AVX2(SB), NOSPLIT, $0-32
	AVX2(BF16, 16, L2PS, VADDPS, SUMPS)
	MOVSD X0, ret+24(FP)
	RET

TEXT ·l2F16AVX2(SB), NOSPLIT, $0-32
	AVX2(F16, 16, L2PS, VADDPS, SUMPS)
	MOVSD X0, ret+24(FP)
	RET

TEXT ·dotF32AVX512(SB), NOSPLIT, $0-32
	AVX512(WHOLE, 64, DOTPS, VADDPS, SUMPS)
	MOVSD X0, ret+24(FP)
	RET

TEXT ·dotF64AVX512(SB), NOSPLIT, $0-32
	AVX512(WHOLE, 64, DOTPD, VADDPD, SUMPD)
	MOVSD X0, ret+24(FP)
	RET

TEXT ·dotBF16AVX512(SB), NOSPLIT, $0-32
	AVX512(BF16, 32, DOTPS, VADDPS, SUMPS)
	MOVSD X0, ret+24(FP)
	RET

TEXT ·dotF16AVX512(SB), NOSPLIT, $0-32
	AVX512(F16, 32, DOTPS, VADDPS, SUMPS)
	MOVSD X0, ret+24(FP)
	RET

TEXT ·dotI8AVX512(SB), NOSPLIT, $0-32
	AVX512(I8, 32, DOTW, VPADDD, SUMD)
	MOVSD X0, ret+24(FP)
	RET

TEXT ·dotU8AVX512(SB), NOSPLIT, $0-32
	AVX512(U8, 32, DOTW, VPADDD, SUMD)
	MOVSD X0, ret+24(FP)
	RET

TEXT ·dotI16AVX512(SB), NOSPLIT, $0-32
	AVX512(WHOLE, 64, DOTW, VPADDD, SUMD)
	MOVSD X0, ret+24(FP)
	RET

TEXT ·l2F32AVX512(SB), NOSPLIT, $0-32
	AVX512(WHOLE, 64, L2PS, VADDPS, SUMPS)
	MOVSD X0, ret+24(FP)
	RET

TEXT ·l2F64AVX512(SB), NOSPLIT, $0-32
	AVX512(WHOLE, 64, L2PD, VADDPD, SUMPD)
	MOVSD X0, ret+24(FP)
	RET

TEXT ·l2BF16AVX512(SB), NOSPLIT, $0-32
	AVX512(BF16, 32, L2PS, VADDPS, SUMPS)
	MOVSD X0, ret+24(FP)
	RET

TEXT ·l2F16AVX512(SB), NOSPLIT, $0-32
	AVX512(F16, 32, L2PS, VADDPS, SUMPS)
	MOVSD X0, ret+24(FP)
	RET
