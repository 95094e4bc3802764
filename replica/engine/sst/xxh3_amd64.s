#include "textflag.h"

// HALF adds four words of a stripe to four lanes. A lane gets its neighbour's word, and the product of the two halves
// of its own word XOR the secret.
#define HALF(offset, lanes) \
	VMOVDQU  offset(SI), Y2;     \
	VPXOR    offset(DX), Y2, Y3; \
	VPSRLQ   $32, Y3, Y4;        \
	VPMULUDQ Y3, Y4, Y3;         \
	VPSHUFD  $0x4e, Y2, Y2;      \
	VPADDQ   Y2, Y3, Y3;         \
	VPADDQ   Y3, lanes, lanes

// func accumulate(lanes *[8]uint64, b []byte, secret *byte)
TEXT ·accumulate(SB), NOSPLIT, $0-40
	MOVQ    lanes+0(FP), DI
	MOVQ    b_base+8(FP), SI
	MOVQ    b_len+16(FP), CX
	MOVQ    secret+32(FP), DX
	SHRQ    $6, CX
	JZ      done
	VMOVDQU (DI), Y0
	VMOVDQU 32(DI), Y1

stripe:
	HALF(0, Y0)
	HALF(32, Y1)
	ADDQ $64, SI
	ADDQ $8, DX
	DECQ CX
	JNZ  stripe

	VMOVDQU Y0, (DI)
	VMOVDQU Y1, 32(DI)
	VZEROUPPER

done:
	RET
