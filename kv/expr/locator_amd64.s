//go:build !purego

#include "go_asm.h"
#include "textflag.h"

// No load leaves the document, because of two conditions that locator.reset checks:
//   - It is at least one vector long, so a vector that would cross its end can be moved back.
//   - Its last byte is a closing brace. That ends every loop over single bytes, and "close" then tests for the end.

#define LOCATOR DI
#define TREE    R8
#define NEXT    SI  // the address of the next byte
#define LIMIT   R9  // the address behind the document
#define LAST    R10 // the address of its last vector
#define WANTED  BX  // locator.levels[DEPTH]
#define INNER   R12 // the fields that are wanted within the next value
#define DEPTH   R13

#define IN_ARRAY $1

// TAKE reads a byte into AX, and the IF macros jump depending on it.
#define TAKE                 MOVBLZX (NEXT), AX; INCQ NEXT
#define IF(c, to)            CMPB AX, c; JEQ to
#define IF_NOT(c, to)        CMPB AX, c; JNE to
#define IF_DIGIT(to)         LEAL -'0'(AX), CX; CMPL CX, $9; JLS to
#define IF_SPACE(to)         IF($' ', to); IF($'\n', to); IF($'\t', to); IF($'\r', to)
#define BROADCAST(c, x, y)   MOVL c, AX; VMOVD AX, x; VPBROADCASTB x, y

// OPEN enters an object or array.
#define OPEN(wanted) \
	CMPQ DEPTH, $const_maxScanDepth; JEQ decline; \
	MOVW WANTED, locator_levels(LOCATOR)(DEPTH*2); \
	INCQ DEPTH; \
	MOVL wanted, WANTED

// MARK sets a bit of AX for each quote, backslash and control character in a vector, like the function special.
#define MARK(address) \
	VPXOR     (address), Y2, Y0; \
	VPMAXUB   Y0, Y3, Y0; \
	VPCMPEQB  Y0, Y3, Y0; \
	VPCMPEQB  (address), Y4, Y1; \
	VPOR      Y0, Y1, Y0; \
	VPMOVMSKB Y0, AX

// SKIP_PLAIN moves NEXT to the next such byte. SKIP_FURTHER has its less common branches.
#define SKIP_PLAIN(long, tail, marked) \
	CMPQ   NEXT, LAST; JHI tail; \
	MARK(NEXT); \
	TESTL  AX, AX; JZ long; \
marked: \
	TZCNTL AX, AX; \
	ADDQ   AX, NEXT

#define SKIP_FURTHER(long, tail, marked) \
	PCALIGN $32; \
long: \
	ADDQ  $const_vectorBytes, NEXT; \
	CMPQ  NEXT, LAST; JHI tail; \
	MARK(NEXT); \
	TESTL AX, AX; JZ long; \
	JMP   marked; \
tail: \
	MARK(LAST); \
	MOVQ  NEXT, CX; \
	SUBQ  LAST, CX; \
	SHRXQ CX, AX, AX; \
	TESTL AX, AX; JNZ marked; \
	JMP   decline

// FIELD computes the address of a field of the tree.
#define FIELD(number, address) IMUL3Q $field__size, number, address; ADDQ fieldTree_fields(TREE), address

// func vectorScan(l *locator, until int)
TEXT ·vectorScan(SB), NOSPLIT, $0-16
	BROADCAST($2, X2, Y2)
	BROADCAST($' ', X3, Y3)
	BROADCAST($'\\', X4, Y4)
	MOVQ    l+0(FP), LOCATOR
	MOVQ    locator_tree(LOCATOR), TREE
	MOVQ    locator_doc(LOCATOR), NEXT
	MOVQ    locator_doc+8(LOCATOR), LIMIT
	ADDQ    NEXT, LIMIT
	MOVQ    locator_depth(LOCATOR), DEPTH
	MOVWLZX locator_levels(LOCATOR)(DEPTH*2), WANTED
	MOVQ    locator_current(LOCATOR), CX
	ADDQ    locator_starts(LOCATOR)(CX*8), NEXT
	FIELD(CX, AX)
	MOVWLZX field_children(AX), INNER
	LEAQ    -const_vectorBytes(LIMIT), LAST
	TESTQ   DEPTH, DEPTH; JNZ value

document:
	TAKE
	IF($'{', object)
	IF_SPACE(document)
	JMP decline

object:
	OPEN(INNER)

firstMember:
	TAKE
	IF($'"', name)
	IF($'}', close)
	IF_SPACE(firstMember)
	JMP decline

	// The usual member runs straight through from here to the end of inString.
	PCALIGN $32

afterValue:
	TAKE

separator:
	TESTB IN_ARRAY, WANTED; JNZ separatorInArray
	IF_NOT($',', noComma)

member:
	TAKE
	IF_NOT($'"', beforeName)

name: // DX becomes its address, and R14 its length.
	MOVQ    NEXT, DX
	SKIP_PLAIN(nameLong, nameTail, nameMarked)
	MOVQ    NEXT, R14
	SUBQ    DX, R14
	MOVWLZX (NEXT), AX
	ADDQ    $2, NEXT
	CMPL    AX, $0x3a22; JNE noColon // a quote and a colon

afterColon:
	XORL    INNER, INNER
	CMPQ    R14, $const_maxNameLength; JHI value
	MOVWLZX fieldTree_byLength(TREE)(R14*2), INNER
	ANDL    WANTED, INNER; JNZ candidate

value:
	TAKE
	IF_NOT($'"', notString)

inString:
	SKIP_PLAIN(stringLong, stringTail, stringMarked)
	TAKE
	IF($'"', afterValue)
	JMP escape

noComma:
	IF($'}', close)
	IF_SPACE(afterValue)
	JMP decline

separatorInArray:
	IF($',', value)
	IF($']', close)
	IF_SPACE(afterValue)
	JMP decline

close:
	DECQ    DEPTH; JZ end
	MOVWLZX locator_levels(LOCATOR)(DEPTH*2), WANTED
	CMPQ    NEXT, LIMIT; JCS afterValue
	JMP     decline

beforeName:
	IF_SPACE(member)
	JMP decline

noColon:
	IF_NOT($'"', decline)
	DECQ NEXT

colon:
	TAKE
	IF($':', afterColon)
	IF_SPACE(colon)
	JMP decline

	PCALIGN $32

candidate: // For now, INNER has the wanted fields with a name of this length. It is empty again if none matches.
	TZCNTL INNER, CX
	FIELD(CX, R15)
	MOVQ   field_name(R15), R15
	MOVQ   R14, CX

compare:
	DECQ    CX; JLT found
	MOVBLZX (DX)(CX*1), AX
	IF((R15)(CX*1), compare)
	BLSRL   INNER, INNER; JNZ candidate
	JMP     value

found: // The field is no longer wanted, because the first of two members with one name counts.
	TZCNTL  INNER, CX
	BLSIL   INNER, AX
	XORL    AX, WANTED
	ORW     AX, locator_found(LOCATOR)
	MOVQ    NEXT, AX
	SUBQ    locator_doc(LOCATOR), AX
	MOVQ    AX, locator_starts(LOCATOR)(CX*8)
	FIELD(CX, AX)
	MOVWLZX field_children(AX), INNER
	CMPQ    CX, until+8(FP); JNE value
	MOVQ    CX, locator_current(LOCATOR)
	MOVQ    DEPTH, locator_depth(LOCATOR)
	MOVW    WANTED, locator_levels(LOCATOR)(DEPTH*2)
	VZEROUPPER
	RET

notString:
	LEAL -'1'(AX), CX; CMPL CX, $8; JLS digits // from 1 to 9
	IF($'0', number)
	IF($'{', object)
	IF($'[', array)
	CMPB AX, $'a'; JHI word
	IF_SPACE(value)
	IF_NOT($'-', decline)
	TAKE
	IF_DIGIT(number)
	JMP  decline

number:
	IF_NOT($'0', digits)
	TAKE
	JMP point

	PCALIGN $32

digits:
	TAKE
	IF_DIGIT(digits)

point:
	IF($',', separator)
	IF_NOT($'.', exponent)
	TAKE
	IF_DIGIT(decimals)
	JMP decline

decimals:
	TAKE
	IF_DIGIT(decimals)

exponent:
	IF($'E', exponentSign)
	IF_NOT($'e', separator)

exponentSign:
	TAKE
	IF_DIGIT(exponentDigits)
	IF($'+', afterSign)
	IF_NOT($'-', decline)

afterSign:
	TAKE
	IF_DIGIT(exponentDigits)
	JMP decline

exponentDigits:
	TAKE
	IF_DIGIT(exponentDigits)
	JMP separator

word:
	ADDQ $3, NEXT
	CMPQ NEXT, LIMIT; JCC decline
	MOVL -4(NEXT), AX
	CMPL AX, $0x65757274; JEQ afterValue // "true"
	CMPL AX, $0x6c6c756e; JEQ afterValue // "null"
	CMPL AX, $0x736c6166; JNE decline    // "fals"
	TAKE
	IF($'e', afterValue)
	JMP  decline

array:
	OPEN(IN_ARRAY)
	XORL INNER, INNER

firstElement:
	TAKE
	IF($'"', inString)
	IF($']', close)
	IF_SPACE(firstElement)
	JMP notString

escape:
	IF_NOT($'\\', decline)
	TAKE
	IF($'"', inString); IF($'\\', inString); IF($'/', inString); IF($'n', inString)
	IF($'r', inString); IF($'t', inString); IF($'b', inString); IF($'f', inString)
	IF_NOT($'u', decline)
	LEAQ 4(NEXT), DX

hexDigit:
	CMPQ NEXT, DX; JEQ inString
	TAKE
	IF_DIGIT(hexDigit)
	ORL  $0x20, AX // to lower case
	SUBL $'a', AX
	CMPL AX, $5; JLS hexDigit
	JMP  decline

	SKIP_FURTHER(nameLong, nameTail, nameMarked)
	SKIP_FURTHER(stringLong, stringTail, stringMarked)

end:
	CMPQ NEXT, LIMIT; JNE decline
	MOVQ $const_scanComplete, locator_state(LOCATOR)
	VZEROUPPER
	RET

decline:
	MOVQ $const_scanDeclined, locator_state(LOCATOR)
	VZEROUPPER
	RET
