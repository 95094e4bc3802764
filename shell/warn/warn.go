// Package warn defines the shell's refusals and warnings. Each has a code, which scripts can rely on, and a text,
// which any release may reword.
package warn

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Warning is one occurrence of a code. The zero value means that there is no warning.
type Warning struct {
	Code, Text string
	// Field is the field that a mistake concerns, if any.
	Field string `json:",omitempty"`
}

// Acceptance returns the narrowest value of --accept that overrides w.
func (w Warning) Acceptance() string {
	if w.Field == "" {
		return w.Code
	}
	return w.Code + ":" + w.Field
}

// IsZero reports whether w is the zero value.
func (w Warning) IsZero() bool { return w == Warning{} }

// String returns the text followed by the code, as it is printed.
func (w Warning) String() string { return w.Text + " [" + w.Code + "]" }

// Refuses reports whether w stops a command in every mode, unless it is accepted.
func (w Warning) Refuses() bool { return codes[w.Code].Refuses }

// At returns w with a place, such as a file name or a line number, before its text.
func (w Warning) At(place string) Warning {
	w.Text = place + ": " + w.Text
	return w
}

// WithAdvice returns w with advice after its text.
func (w Warning) WithAdvice(advice string) Warning {
	w.Text += "; " + advice
	return w
}

// Texts returns the text of each warning.
func Texts(warnings []Warning) (texts []string) {
	for _, w := range warnings {
		texts = append(texts, w.Text)
	}
	return texts
}

// CodesOf returns the code of each warning.
func CodesOf(warnings []Warning) (names []string) {
	for _, w := range warnings {
		names = append(names, w.Code)
	}
	return names
}

// Code identifies a kind of refusal or warning.
type Code struct {
	Name string
	// Description is a sentence for the reference.
	Description string
	// Refuses is true if the code stops a command in every mode.
	Refuses bool
}

// codes is written only while packages are initialised.
var codes = map[string]Code{}

// Codes returns all codes, sorted by name.
func Codes() []Code {
	return slices.SortedFunc(maps.Values(codes), func(a, b Code) int { return strings.Compare(a.Name, b.Name) })
}

// IsCode reports whether a code has this name.
func IsCode(name string) bool {
	_, exists := codes[name]
	return exists
}

// Define declares the code of a warning, which stops a command only in strict mode. It must be called in the
// declaration of a package-level variable. It panics if the name is already in use.
func Define(name, description string) Code { return define(Code{Name: name, Description: description}) }

// DefineRefusal is like Define, for input that is ambiguous or mistaken. The command stops before its first write,
// unless the user accepts the code.
func DefineRefusal(name, description string) Code {
	return define(Code{Name: name, Description: description, Refuses: true})
}

func define(c Code) Code {
	if IsCode(c.Name) {
		panic("the warning code " + c.Name + " is defined twice")
	}
	codes[c.Name] = c
	return c
}

// New returns a warning with this code.
func (c Code) New(text string) Warning { return Warning{Code: c.Name, Text: text} }

// Newf is like New, with a format.
func (c Code) Newf(format string, args ...any) Warning { return c.New(fmt.Sprintf(format, args...)) }
