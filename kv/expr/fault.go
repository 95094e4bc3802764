package expr

import (
	"fmt"
	"slices"
	"strings"
)

// Fault is the reason why an update cannot be applied to a value. The numbers are stored on disk and must not
// change.
type Fault uint8

// The values of Fault.
const (
	NoFault Fault = iota
	NotJSON
	NoParent
	NotNumber
	NotArray
	OutOfRange
	Ambiguous
	NoElements
	ZeroDivisor
	NotTime
	NotComparable
	TooDeep
	NotText
	NoOperand
	NotString
)

// The faults for the limits of an Env. They are not stored; see kv.PatchFault.
const (
	TooLarge Fault = 254 + iota
	TooMuch
)

var faultTexts = [...]string{
	NoFault:   "no fault",
	NotJSON:   "the value is not JSON",
	NoParent:  "a parent field in a path is not the object or array that the path requires",
	NotNumber: "a field to increment or compute with is not a number",
	NotArray:  "a field to append to is not an array",
	OutOfRange: "a value is out of range: " + errNumberRange.Error() + "; a time must be before the year 10000, " +
		"an expiry before February 2152, a position at least 1, and a string at most 64 KiB longer than its record",
	Ambiguous:  "a member in a path occurs twice in its object",
	NoElements: "the target field of \"add\" or \"remove\" is not an array",

	ZeroDivisor:   "division by zero",
	NotTime:       "a field that is used as a time is neither a timestamp nor a date",
	NotComparable: "min and max need two numbers or two strings",
	TooDeep:       fmt.Sprintf("the result would be nested more than %d deep", MaxNesting),
	NotText:       "a key or value to copy is not valid UTF-8",

	NoOperand: "a field that the update needs is missing or null; give it a default with if_not_exists",
	NotString: "a field does not have the type that a function needs",
}

func (f Fault) String() string {
	f, _ = f.split()
	if int(f) < len(faultTexts) {
		return faultTexts[f]
	}
	return fmt.Sprintf("fault %d", f)
}

// A fault of an operand can also say which of the update's operands it concerns, so that the outcome of a write still needs
// only one byte. Such a fault is firstNamingFault + namedOperands*(position in operandFaults) + position of the operand.
const firstNamingFault Fault = 32

// namedOperands is the number of operands that a fault can name.
const namedOperands = 30

// operandFaults lists the faults that an operand can cause, and what each says about the field.
var operandFaults = []struct {
	fault Fault
	says  string
}{
	{NoOperand, "is missing or null"},
	{NotNumber, "is not a number"},
	{NotTime, "is neither a timestamp nor a date"},
	{NotComparable, "is not of the same type, number or string, as the other operand of min or max"},
	{NotString, "does not have the type that its function needs"},
}

// split separates a fault from the position of its operand, which is -1 if it names none.
func (f Fault) split() (plain Fault, operand int) {
	i := (int(f) - int(firstNamingFault)) / namedOperands
	if f < firstNamingFault || i >= len(operandFaults) {
		return f, -1
	}
	return operandFaults[i].fault, int(f-firstNamingFault) % namedOperands
}

// Plain returns the fault without the operand that it names.
func (f Fault) Plain() Fault {
	f, _ = f.split()
	return f
}

// operands returns the distinct paths that the update computes with, as text.
func (u *Update) operands() (places []string) {
	add := func(p *path) {
		if place := string(p.appendPlace(nil)); !slices.Contains(places, place) {
			places = append(places, place)
		}
	}
	for i := range u.actions {
		a := &u.actions[i]
		if a.verb == verbAdd {
			add(&a.path)
		}
		for t := range a.term.nodes() {
			if t.readsPath() {
				add(&t.path)
			}
		}
	}
	return places
}

// naming returns the fault that also names the field, if the update has several operands.
func (u *Update) naming(f Fault, field *path) Fault {
	for i, known := range operandFaults {
		if known.fault != f || field == nil {
			continue
		}
		operands := u.operands()
		position := slices.Index(operands, string(field.appendPlace(nil)))
		if len(operands) > 1 && 0 <= position && position < namedOperands {
			return firstNamingFault + Fault(i*namedOperands+position)
		}
	}
	return f
}

// Explain is like String, but names the field that has caused the fault. The updates are those of the failed write.
func (f Fault) Explain(updates ...*Update) string {
	plain, position := f.split()
	var fields []string
	mayBeString := false
	for _, u := range updates {
		operands := u.operands()
		if (position < 0 && len(operands) != 1) || position >= len(operands) {
			continue
		}
		field := operands[max(position, 0)]
		if !slices.Contains(fields, field) {
			fields = append(fields, field)
		}
		mayBeString = mayBeString || slices.ContainsFunc(u.actions, func(a action) bool {
			return a.term != nil && a.term.tag == tagRequired && string(a.term.path.appendPlace(nil)) == field
		})
	}
	for _, known := range operandFaults {
		if known.fault != plain || fields == nil {
			continue
		}
		cause := fmt.Sprintf("the field %.200s %s", strings.Join(fields, " or "), known.says)
		switch {
		case plain != NoOperand:
			return cause + "; if_not_exists replaces only a missing or null field, so correct or exclude such a record"
		case mayBeString:
			cause += "; if it is meant as a string, put it in quotes"
		}
		return fmt.Sprintf("%s; to use a default, write if_not_exists(%.200s, ...)", cause, fields[0])
	}
	return f.String()
}
