#include "textflag.h"

// func fold(block *[16]byte, crc uint64, p []byte, factors *[2]uint64)
TEXT ·fold(SB), NOSPLIT, $0-48
	MOVQ  crc+8(FP), X0
	MOVQ  p_base+16(FP), SI
	MOVQ  p_len+24(FP), CX
	MOVQ  factors+40(FP), AX
	MOVOU (AX), X3
	MOVOU (SI), X2
	PXOR  X2, X0
	MOVQ  $16, AX

loop:
	MOVOU     (SI)(AX*1), X2
	MOVO      X0, X1
	PCLMULQDQ $0x00, X3, X0
	PCLMULQDQ $0x11, X3, X1
	PXOR      X2, X0
	PXOR      X1, X0
	ADDQ      $16, AX
	CMPQ      AX, CX
	JB        loop

	MOVQ  block+0(FP), DI
	MOVOU X0, (DI)
	RET
