// Package warn defines the shell's warnings. Each warning has a code, which scripts can rely on, and a text, which
// any release may reword.
//
// There are two kinds of warning. A [Message] stops a command in strict mode. Scripts written for release 1.2.0
// accept such a warning by a substring of its text, so each Message also keeps the wording of that release. All other
// warnings are created from a [Code], and never stop a command. A new warning must be of the second kind, because it
// would otherwise stop scripts that work today.
package warn

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Wording is a text, together with the form that it had in release 1.2.0.
type Wording struct {
	Text string
	// Former is never printed. It is empty if the text belongs to a warning that cannot stop a command.
	Former string
}

// Plain returns a Wording that has not changed since release 1.2.0.
func Plain(text string) Wording { return Wording{Text: text, Former: text} }

// Plainf is like Plain, with a format.
func Plainf(format string, args ...any) Wording { return Plain(fmt.Sprintf(format, args...)) }

// Warning is one warning. The zero value means that there is no warning.
type Warning struct {
	Code string
	Wording
}

// IsZero reports whether w is the zero value.
func (w Warning) IsZero() bool { return w == Warning{} }

// String returns the text followed by the code, as it is printed.
func (w Warning) String() string { return w.Text + " [" + w.Code + "]" }

// Stops reports whether w stops a command in strict mode, unless it is accepted.
func (w Warning) Stops() bool { return w.Former != "" }

// At returns w with a place, such as a file name or a line number, before its text.
func (w Warning) At(place string) Warning {
	w.Text = place + ": " + w.Text
	if w.Stops() {
		w.Former = place + ": " + w.Former
	}
	return w
}

// WithAdvice returns w with advice after its text.
func (w Warning) WithAdvice(advice Wording) Warning {
	w.Text += "; " + advice.Text
	if w.Stops() {
		w.Former += "; " + advice.Former
	}
	return w
}

// AcceptedBy reports whether the value of an --accept flag matches w. A code matches only the warnings with that
// code. Any other value matches as a substring of the wording of release 1.2.0.
func (w Warning) AcceptedBy(value string) bool {
	if _, isCode := codes[value]; isCode {
		return value == w.Code
	}
	return strings.Contains(w.Former, value)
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

// Code identifies a kind of warning. Its name never changes once it is released.
type Code struct {
	Name string
	// Description is a sentence for the reference. For a code that stops a command, it is the format of the message.
	Description string
	// Stops is true if the warning stops a command in strict mode.
	Stops bool
}

// codes is written only while packages are initialised.
var codes = map[string]Code{}

// Codes returns all codes, sorted by name.
func Codes() []Code {
	return slices.SortedFunc(maps.Values(codes), func(a, b Code) int { return strings.Compare(a.Name, b.Name) })
}

// Define declares the code of a warning that never stops a command. It must be called in the declaration of a
// package-level variable. It panics if the name is already in use.
func Define(name, description string) Code {
	if _, exists := codes[name]; exists {
		panic("the warning code " + name + " is defined twice")
	}
	codes[name] = Code{Name: name, Description: description}
	return codes[name]
}

// New returns a warning with this code.
func (c Code) New(text string) Warning { return Warning{Code: c.Name, Wording: Wording{Text: text}} }

// Newf is like New, with a format.
func (c Code) Newf(format string, args ...any) Warning { return c.New(fmt.Sprintf(format, args...)) }

// Template holds the current format of a text and its format in release 1.2.0. Both take the same arguments.
type Template struct{ format, former string }

// With formats the text.
func (t Template) With(args ...any) Wording {
	if len(args) == 0 { // an import may repeat a warning for every row
		return Wording{Text: t.format, Former: t.former}
	}
	return Wording{Text: fmt.Sprintf(t.format, args...), Former: fmt.Sprintf(t.former, args...)}
}

// Message is a warning that stops a command in strict mode. Variants of a warning share their code.
type Message struct {
	code     string
	template Template
}

// With returns the warning for the given arguments.
func (m *Message) With(args ...any) Warning {
	return Warning{Code: m.code, Wording: m.template.With(args...)}
}

// stopping declares a Message. The reference shows the format of the first Message with each code.
func stopping(code, format string) *Message {
	if _, exists := codes[code]; !exists {
		codes[code] = Code{Name: code, Description: format, Stops: true}
	}
	return &Message{code: code, template: Template{format: format, former: format}}
}

// formerly sets the format that a reworded message had in release 1.2.0.
func (m *Message) formerly(format string) *Message {
	m.template.former = format
	return m
}
