package transfer

import (
	"fmt"

	"github.com/arionkv/arion/shell/warn"
)

// maxWarnings is the maximum number of distinct texts for each code. A limit is needed because a file can have any
// number of columns and rows.
const maxWarnings = 20

// remark returns a line for the summary of an import. It has no code, and never stops the import.
func remark(format string, args ...any) warn.Warning {
	return warn.Warning{Text: fmt.Sprintf(format, args...)}
}

// Findings collects a file's refusals, warnings and remarks. One that applies to several places is reported once.
type Findings struct {
	all     []*finding
	byText  map[warn.Warning]*finding
	perCode map[string]int
	skipped int64 // number of rows skipped
}

type finding struct {
	text  warn.Warning
	place string // the first occurrence; empty if the finding is about the whole file
	count int64
}

// AddAt adds a finding about a place such as a line or a cell, or about the whole file if place is empty.
func (f *Findings) AddAt(place string, text warn.Warning) {
	if f.byText == nil {
		f.byText, f.perCode = map[warn.Warning]*finding{}, map[string]int{}
	}
	if f.byText[text] == nil && f.perCode[text.Code] >= maxWarnings {
		text, place = remark("further remarks and warnings are not shown"), ""
	}
	if f.byText[text] == nil {
		f.byText[text] = &finding{text: text, place: place}
		f.all = append(f.all, f.byText[text])
		f.perCode[text.Code]++
	}
	f.byText[text].count++
}

// add adds a finding about a line, or about the whole file if line is 0.
func (f *Findings) add(line int64, text warn.Warning) {
	place := ""
	if line > 0 && f.byText[text] == nil {
		place = fmt.Sprint("line ", line)
	}
	f.AddAt(place, text)
}

// skip counts a skipped row and adds the reason.
func (f *Findings) skip(line int64, text warn.Warning) {
	f.skipped++
	f.add(line, text)
}

// List returns the findings in the order of their first occurrence.
func (f *Findings) List() (texts []warn.Warning) {
	for _, one := range f.all {
		switch {
		case one.place == "":
			texts = append(texts, one.text)
		case one.count == 1:
			texts = append(texts, one.text.At(one.place))
		default:
			texts = append(texts, one.text.At(fmt.Sprintf("%s and %d more", one.place, one.count-1)))
		}
	}
	return texts
}
