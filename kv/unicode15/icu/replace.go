package icu

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// ErrTooLong is returned if the result of a replacement would exceed its size limit.
var ErrTooLong = errors.New("the result of the replacement is too long")

// A Replacement describes what Replace does.
type Replacement struct {
	// With replaces a match. $1 and ${name} stand for groups, and a backslash escapes the next character.
	With string
	// All replaces every match instead of only the first.
	All bool
	// MaxSteps limits the work, as in Match. MaxBytes limits the result.
	MaxSteps, MaxBytes int
}

// maxSlots limits the memory of a search, in which every instruction may hold a copy of all slots.
const maxSlots = 1 << 20

// Replace replaces matches in text, and returns the steps that this took. As in ICU, an invalid r.With is an error
// only if there is a match.
func (p *Pattern) Replace(text string, r Replacement) (result string, steps int, err error) {
	t, invalid := p.parseTemplate(r.With)
	slots := 2
	for _, part := range t {
		slots = max(slots, 2*part.group+2)
	}
	if slots*len(p.program) > maxSlots {
		return "", 0, ErrTooCostly
	}
	s := p.newSearch(text, slots, r.MaxSteps)
	defer s.release()
	var out []byte
	done := 0 // bytes of text that are covered by out
	for at := 0; s.from(at); {
		if invalid != nil {
			return "", s.steps, invalid
		}
		begin, end := s.best[0], s.best[1]
		out, done = t.expand(append(out, text[done:begin]...), s, r.MaxBytes), end
		if len(out) > r.MaxBytes {
			return "", s.steps, ErrTooLong
		}
		at = end
		if begin == end { // the next match must begin later
			_, width := utf8.DecodeRuneInString(text[at:])
			at += max(width, 1)
		}
		if !r.All || at > len(text) {
			break
		}
	}
	if s.steps > r.MaxSteps {
		return "", s.steps, ErrTooCostly
	}
	return string(out) + text[done:], s.steps, nil
}

// CheckReplacement returns an error if with is not a valid value of Replacement.With for the pattern.
func (p *Pattern) CheckReplacement(with string) error {
	_, err := p.parseTemplate(with)
	return err
}

// A template is a parsed Replacement.With.
type template []templatePart

// A templatePart is some text, followed by the content of a group.
type templatePart struct {
	text  string
	group int // or noGroup
}

const noGroup = -1

// expand appends the replacement for the match that s has found. It stops once out exceeds maxBytes.
func (t template) expand(out []byte, s *search, maxBytes int) []byte {
	const stepsPerMatch = 8
	s.steps += stepsPerMatch + len(t)
	for _, part := range t {
		out = append(out, part.text...)
		if part.group != noGroup && s.best[2*part.group] >= 0 {
			out = append(out, s.text[s.best[2*part.group]:s.best[2*part.group+1]]...)
		}
		if len(out) > maxBytes {
			break
		}
	}
	return out
}

func (p *Pattern) parseTemplate(with string) (t template, err error) {
	var text []byte
	for with != "" {
		first, rest := with[0], with[1:]
		with = rest
		switch {
		case first == '\\':
			if r, after, valid := cutUnicodeEscape(rest); valid {
				text, with = utf8.AppendRune(text, r), after
			} else if rest != "" {
				text, with = append(text, rest[0]), rest[1:]
			}
		case first != '$':
			text = append(text, first)
		case leadingName(rest[:min(len(rest), 1)]) == "" && !strings.HasPrefix(rest, "{"):
			// ICU rejects a $ that names no group. As in RE2, it stands for itself, and so does $$.
			text, with = append(text, '$'), strings.TrimPrefix(rest, "$")
		default:
			part := templatePart{text: string(text)}
			part.group, with, err = p.cutGroup(rest)
			if err != nil {
				return nil, err
			}
			t, text = append(t, part), text[:0]
		}
	}
	return append(t, templatePart{string(text), noGroup}), nil
}

// cutGroup parses the reference that follows a $. A number has as many digits as still name a group, so $10 is
// group 1 followed by 0 unless there are ten groups. RE2's forms ${1} and $name are accepted too.
func (p *Pattern) cutGroup(text string) (group int, rest string, err error) {
	name := text[:1]
	switch {
	case name == "{":
		var closed bool
		name, rest, closed = strings.Cut(text[1:], "}")
		if !closed {
			return 0, "", errors.New("the replacement lacks a } after ${")
		}
	case isDigit(rune(text[0])):
		const maxDigits = 8
		for len(name) < min(len(text), maxDigits) && p.groupNumbered(text[:len(name)+1]) != noGroup {
			name = text[:len(name)+1]
		}
		rest = text[len(name):]
	default:
		name = leadingName(text)
		rest = text[len(name):]
	}
	group = p.groupNumbered(name)
	if group == noGroup && name != "" {
		group = slices.Index(p.groups, name)
	}
	if group == noGroup {
		return 0, "", fmt.Errorf("the replacement refers to the group %.40s, which the pattern does not have", name)
	}
	return group, rest, nil
}

// groupNumbered returns the group with a decimal number, or noGroup.
func (p *Pattern) groupNumbered(number string) int {
	if number == "" || strings.Trim(number, digits) != "" {
		return noGroup
	}
	n, err := strconv.Atoi(number)
	if err != nil || n >= len(p.groups) {
		return noGroup
	}
	return n
}

// cutUnicodeEscape parses the uXXXX or UXXXXXXXX that follows a backslash. Two escapes that form a surrogate pair
// are one code point.
func cutUnicodeEscape(text string) (r rune, rest string, valid bool) {
	r, rest, valid = cutHex(text, "u", 4)
	if !valid {
		return cutHex(text, "U", 8)
	}
	low, after, _ := cutHex(rest, `\u`, 4)
	if pair := utf16.DecodeRune(r, low); pair != utf8.RuneError {
		return pair, after, true
	}
	return r, rest, true
}

func cutHex(text, prefix string, width int) (r rune, rest string, valid bool) {
	number, found := strings.CutPrefix(text, prefix)
	if !found || len(number) < width {
		return 0, text, false
	}
	n, err := strconv.ParseUint(number[:width], 16, 32)
	if err != nil || n > utf8.MaxRune {
		return 0, text, false
	}
	return rune(n), number[width:], true
}
