package icu

type opcode uint8

const (
	opClass     opcode = iota // consume one code point of class
	opMatch                   // the pattern has matched
	opJump                    // continue at arg
	opSplit                   // try the next instruction, and then arg
	opSplitJump               // try arg, and then the next instruction
	opSave                    // record the position in slot arg; group n has the slots 2n and 2n+1
	opAssert                  // continue only if the assertion arg holds
)

// An instruction is one step of a program. The target of a jump or split is relative to the instruction.
type instruction struct {
	op    opcode
	arg   int32
	class *class
}

// A fragment is the program for a part of a pattern. It can be copied to any position, and it ends by running
// past its last instruction.
type fragment []instruction

func consuming(c *class) fragment { return fragment{{op: opClass, class: c}} }

func asserting(a assertion) fragment { return fragment{{op: opAssert, arg: int32(a)}} }

func branch(op opcode, distance int) fragment { return fragment{{op: op, arg: int32(distance)}} }

// maxCompileCost bounds the work of copying fragments, which is repeated for each level of nesting.
const maxCompileCost = 1 << 26

// extend appends parts to f. It returns nil after a failure.
func (p *parser) extend(f fragment, parts ...fragment) fragment {
	for _, part := range parts {
		p.cost += perInstruction * len(part)
		if len(f)+len(part) > maxProgram || p.cost > maxCompileCost {
			p.fail("the pattern is too large; reduce its repetition counts")
		}
		if p.err != nil {
			return nil
		}
		f = append(f, part...)
	}
	return f
}

func (p *parser) join(parts ...fragment) fragment { return p.extend(nil, parts...) }

func (p *parser) captured(group int, f fragment) fragment {
	return p.join(fragment{{op: opSave, arg: int32(2 * group)}}, f, fragment{{op: opSave, arg: int32(2*group + 1)}})
}

// either tries the choices in order.
func (p *parser) either(choices ...fragment) (f fragment) {
	size := -2 // the last choice needs neither a split nor a jump
	for _, choice := range choices {
		size += len(choice) + 2
	}
	for _, choice := range choices[:len(choices)-1] {
		f = p.extend(f, branch(opSplit, len(choice)+2), choice)
		f = p.extend(f, branch(opJump, size-len(f)))
	}
	return p.extend(f, choices[len(choices)-1])
}

// unlimited is the upper bound of *, + and {n,}.
const unlimited = -1

// repeated matches body between least and most times.
func (p *parser) repeated(body fragment, least, most int, lazy bool) (f fragment) {
	if len(body) == 0 {
		return nil
	}
	orSkip, orLoop := opSplit, opSplitJump
	if lazy {
		orSkip, orLoop = orLoop, orSkip
	}
	for i := 0; i < least && p.err == nil; i++ {
		f = p.extend(f, body)
	}
	if most == unlimited {
		if least == 0 {
			f = p.extend(f, branch(orSkip, len(body)+2), body)
		}
		return p.extend(f, branch(orLoop, -len(body)))
	}
	for left := most - least; left > 0 && p.err == nil; left-- {
		f = p.extend(f, branch(orSkip, left*(len(body)+1)), body)
	}
	return f
}
