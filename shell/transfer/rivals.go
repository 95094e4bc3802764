package transfer

import (
	"regexp"
	"slices"
	"strings"

	"github.com/arionkv/arion/shell/warn"
)

// The rows above an apparent header may themselves be a table, with a rival header. This file prevents such
// rows from being skipped as a preamble. A table and a preamble can have exactly the same shape, so the field
// names of the documents already stored are checked first.

// preambleLabel matches labels that occur only in the introductory lines above a header. Unlike the pattern
// named caption, it does not match words that are also used as column names, such as "date" and "author".
var preambleLabel = regexp.MustCompile(`(?i)(:| by| on| at| of| balance)$|^((export|print)(ed)?|generated|report)\b`)

// statementLabel matches the labels of the period and totals above the rows of a bank statement.
var statementLabel = regexp.MustCompile(`(?i)^(from|to|start|end|period|total)\b|\bbalance\b`)

// rivalOf looks above row i for a row that is more likely to be the header. The parameter "first" is the index
// of the topmost row to consider. It returns the index of the better row, or i if there is none.
func (o outline) rivalOf(first, i int, m *mapper) int {
	if o[first : i+1].isOneBlock() {
		return o.chooseByFields(first, i, o[first].outranks(o[i:]), m)
	}
	for top := i - 1; top >= first; top-- {
		belowCaption := o[top].afterGap && preambleLabel.MatchString(o[first].cell(0))
		begins := top == first || belowCaption || o[first:top].mostFilled() < o[top].filled()
		if begins && o[top:i].isTable(o[i:]) {
			endsInSight := len(o) < outlineRows // otherwise there are too many rows below for them to be a summary
			return o.chooseByFields(top, i, endsInSight && !o[top:i].describes(o[i:]), m)
		}
	}
	return i
}

// chooseByFields chooses between two candidate header rows, given by their indexes. It returns the index of the
// row that contains more field names of the documents already stored in the table. In a tie, it chooses the
// upper row if prefersUpper is true, and otherwise the lower row.
func (o outline) chooseByFields(upper, lower int, prefersUpper bool, m *mapper) int {
	lead := 0
	if m.StoredFields != nil {
		fields := m.StoredFields()
		lead = o[upper].countNames(fields) - o[lower].countNames(fields)
	}
	if lead > 0 || (lead == 0 && prefersUpper) {
		return upper
	}
	return lower
}

func (r outlineRow) countNames(fields []string) (n int) {
	for _, name := range r.cells {
		if slices.Contains(fields, name) {
			n++
		}
	}
	return n
}

// isOneBlock reports whether all rows have the same width and no row after the first is a comment.
func (o outline) isOneBlock() bool {
	fits := func(r outlineRow) bool { return len(r.cells) == len(o[0].cells) && !r.isComment() }
	return o[1:].count(fits) == len(o)-1
}

// outranks reports whether row r is the header of the given rows, which lie below r and have the same width. It
// is called if r might instead be a comment or title, because r starts with # or is followed by an empty line.
func (r outlineRow) outranks(lower outline) bool {
	if strings.HasPrefix(r.cell(0), "# ") || caption.MatchString(r.cell(0)) || slices.ContainsFunc(r.cells, isValue) {
		return false
	}
	if r.spaced && !lower[0].spaced { // a title such as "Acme, Inc."
		return false
	}
	data := lower[1:]
	onlyValues := data.columnHasOnly(0, isValue) && data.columnHasOnly(1, isValue)
	if len(r.cells) == 2 && (onlyValues || data.columnHasOnly(0, isDate)) {
		return false
	}
	hasCommonName := func(r outlineRow) bool { return slices.ContainsFunc(r.cells, commonName.MatchString) }
	return hasCommonName(r) || !hasCommonName(lower[0])
}

func isDate(text string) bool { return sortedDate.MatchString(text) || unsortedDate.MatchString(text) }

// isTable reports whether the rows in o look like a table: a row of names above several rows of the same width,
// with a column of numbers or dates. The argument holds the rows that follow o.
//
// Rows that contain only text could also be introductory "label,value" lines. They count as a table only if they
// have more than two columns, or are at least as numerous as the rows that follow.
func (o outline) isTable(below outline) bool {
	names := o[0]
	rows := slices.DeleteFunc(slices.Clone(o[1:]), func(r outlineRow) bool {
		endsBlank := len(r.cells) < len(names.cells) && r.width >= len(names.cells) && r.hasValues()
		return (len(r.cells) != len(names.cells) && !endsBlank) || r.isComment()
	})
	if len(names.cells) < 2 || names.hasValues() || len(rows) < 2 {
		return false
	}
	for at := range names.cells {
		dates := rows.count(func(r outlineRow) bool { return isDate(r.cell(at)) })
		numbers := rows.count(func(r outlineRow) bool { return isValue(r.cell(at)) && !isDate(r.cell(at)) })
		if 4*max(dates, numbers) >= 3*len(rows) {
			return true
		}
	}
	isCaption := func(r outlineRow) bool { return caption.MatchString(r.cell(0)) }
	return rows.count(isCaption) == 0 && (len(names.cells) > 2 || len(rows) >= max(3, len(below)))
}

// longestSummary is used to decide whether the rows below a table are only a summary of that table. A summary
// has at most this many times as many rows as the table. The factor applies only to tables with more than two
// data rows.
const longestSummary = 3

// describes reports whether the table in o is only an introduction to the rows below it, which are passed as the
// argument. An example is the list of balances at the top of a bank statement.
func (o outline) describes(below outline) bool {
	hasCaption := preambleLabel.MatchString(o[0].cell(0)) && !o[1:].columnHasOnly(0, isValue)
	longest := len(o) - 1
	if longest > 2 {
		longest *= longestSummary
	}
	isLabel := func(text string) bool { return preambleLabel.MatchString(text) || statementLabel.MatchString(text) }
	return hasCaption || o[1:].columnHasOnly(0, isLabel) || len(below)-1 > longest
}

// warnOfRivals warns about rows below the chosen header that could also have been the header.
func (o outline) warnOfRivals(chosen int, m *mapper) {
	for i := chosen + 1; i < min(len(o), maxTitleLines) && !m.Header; i++ {
		if len(o[i].cells) > 1 && o.followsPreamble(i) {
			m.countedSince(countsRivalHeaders)
			m.warnings.add(o[i].line, warn.PossibleHeader.With(o[i].line))
		}
	}
}
