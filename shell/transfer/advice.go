package transfer

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/arionkv/arion/shell/warn"
)

// When an import leaves a column as text, it suggests flags that would convert the column. Each candidate set
// of flags is tested on all surveyed cells, using the import's own conversion code, and is discarded at the
// first cell that fails.

// advisedCenturyStart is the suggested value of --century_start. It interprets the two-digit years in most
// files correctly. The advice states the resulting range of years.
const advisedCenturyStart = 1950

var dateOrders = []string{"mdy", "dmy"}

// conversion is a set of import flags that might be suggested for a column. The flags have successfully
// converted every cell of the column that has been read so far.
type conversion struct {
	kind    cellType
	mapper  mapper // configured with the candidate flags
	column  column // scratch column, so that the trial does not modify the real one
	example string
}

// conversionsFor returns the candidate conversions that are compatible with the user's flags, most likely
// first.
func conversionsFor(given *Options) (all []*conversion) {
	add := func(kind cellType, o Options) {
		all = append(all, &conversion{kind: kind, mapper: mapper{Options: o}})
	}
	if !given.DecimalComma {
		add(typeNumber, Options{})
	}
	add(typeNumber, Options{DecimalComma: true})
	century := cmp.Or(given.CenturyStart, advisedCenturyStart)
	for _, order := range dateOrders {
		if given.DateOrder == "" || given.DateOrder == order {
			add(typeTime, Options{DateOrder: order, CenturyStart: century, Zone: cmp.Or(given.Zone, time.UTC)})
		}
	}
	return all
}

// try reports whether the conversion succeeds for a cell with the given content. The second parameter is the
// type that would be inferred for the cell without the conversion's flags.
func (v *conversion) try(content []byte, inferred cellType) bool {
	if inferred != typeText {
		return inferred == v.kind
	}
	if len(content) > longestShaped {
		return false
	}
	out, err := v.mapper.appendAs(nil, &row{}, &cell{column: &v.column}, v.kind, content)
	if err == nil && v.example == "" {
		v.example = fmt.Sprintf("%q as %s", content, out)
	}
	return err == nil
}

// advice is a suggested set of flags for an import. There is one set for all columns, because every flag
// except --types applies to all of them.
type advice struct {
	survey       *TypeSurvey
	decimalComma bool
	dateOrder    string

	columns []*surveyedColumn // the columns that the flags convert
	// nulls lists the strings to treat as null, items the entries for --types, and flags all other flags.
	nulls, items, flags []string
	effects             []string
}

// adviceFor returns the advice that converts the largest number of the given columns.
func (s *TypeSurvey) adviceFor(columns []*surveyedColumn) *advice {
	best := &advice{survey: s}
	for _, decimalComma := range []bool{false, true} {
		for _, order := range dateOrders {
			a := &advice{survey: s, decimalComma: decimalComma, dateOrder: order}
			for _, c := range columns {
				a.add(c)
			}
			if len(a.columns) > len(best.columns) && a.keepsNumbers() {
				best = a
			}
		}
	}
	best.keepCodes()
	return best
}

func appendNew(list []string, text string) []string {
	if slices.Contains(list, text) {
		return list
	}
	return append(list, text)
}

// add extends the advice to cover column c, if compatible flags can give c a type.
func (a *advice) add(c *surveyedColumn) {
	if c.missing > 0 && (c.isKey || !c.nullable || !isPrintable(c.missingText) || a.survey.wordKeys[c.missingText]) {
		return
	}
	if c.json || c.commonType(c.cells-c.missing) == typeText {
		at := slices.IndexFunc(c.conversions, func(v *conversion) bool { return a.allows(v, c) })
		if at < 0 || !a.survey.canName(c) {
			return
		}
		a.addConversion(c, c.conversions[at])
	}
	if c.missing > 0 {
		a.nulls = appendNew(a.nulls, c.missingText)
	}
	a.columns = append(a.columns, c)
}

func (a *advice) allows(v *conversion, c *surveyedColumn) bool {
	if v.kind == typeTime {
		return v.mapper.DateOrder == a.dateOrder
	}
	mixesScales := v.column.unit == "%" && c.counts[typeNumber] > 0 // for example, 50% and 0.25
	return v.mapper.DecimalComma == a.decimalComma && !mixesScales && !c.codes.found()
}

func (a *advice) addConversion(c *surveyedColumn, v *conversion) {
	given, effect := a.survey.given, cmp.Or(v.example, "numbers")
	rival := slices.IndexFunc(c.conversions, func(other *conversion) bool { return other != v && other.kind == v.kind })
	switch {
	case v.kind == typeTime:
		effect += a.addDateFlags(c, rival >= 0)
	case a.decimalComma && !given.DecimalComma:
		a.flags = appendNew(a.flags, decimalCommaFlag)
	case rival >= 0 && c.conversions[rival].example != v.example && !a.survey.decimalPoints:
		effect += "; a further --decimal_comma stores " + c.conversions[rival].example
	}
	a.items, a.effects = append(a.items, typeItem(c.name, v.kind)), append(a.effects, effect)
}

const decimalCommaFlag = "--decimal_comma"

// addDateFlags adds the flags needed to parse the dates in c, and returns remarks about the assumptions that
// they make.
func (a *advice) addDateFlags(c *surveyedColumn, fitsBothOrders bool) (remarks string) {
	given := a.survey.given
	if c.shortYears && given.CenturyStart == 0 {
		a.flags = appendNew(a.flags, fmt.Sprint("--century_start ", advisedCenturyStart))
		remarks += fmt.Sprintf(", with years from %d to %d", advisedCenturyStart, advisedCenturyStart+99)
	}
	if c.openOrder && given.DateOrder == "" {
		a.flags = appendNew(a.flags, "--date_order "+a.dateOrder)
		if fitsBothOrders && a.dateOrder == "mdy" {
			remarks += "; no cell shows whether the day comes first, so write dmy if it does"
		}
	}
	if c.shortYears && !c.yearIsLast {
		remarks += "; that is wrong if these dates begin with their year, which then needs four digits"
	}
	return remarks
}

// keepsNumbers protects numeric columns from a suggested --decimal_comma flag, which would turn some of them
// into text. It adds a --types entry to the advice for each such column, and reports whether all numeric columns
// then remain numeric.
func (a *advice) keepsNumbers() bool {
	if !slices.Contains(a.flags, decimalCommaFlag) {
		return true
	}
	for _, c := range a.survey.columns {
		if !c.pointed || (c.commonType(c.cells) != typeNumber && !slices.Contains(a.columns, c)) {
			continue
		}
		if !a.survey.canName(c) {
			return false
		}
		a.items = appendNew(a.items, typeItem(c.name, typeNumber))
		a.effects = append(a.effects, fmt.Sprintf("a number such as 1.200 in the column %.60q as 1200", c.name))
	}
	return !a.survey.decimalPoints
}

// keepCodes adds --types entries that keep columns of comma-separated codes as text. A suggested
// --decimal_comma would otherwise turn them into numbers.
func (a *advice) keepCodes() {
	for _, c := range a.survey.columns {
		if slices.Contains(a.flags, decimalCommaFlag) && c.codes.hasLists() && a.survey.canName(c) {
			a.items = append(a.items, typeItem(c.name, typeText))
		}
	}
}

// wording formats the advice as the last part of a warning.
func (a *advice) wording() string {
	var flags, effects []string
	for i, text := range a.nulls {
		flag := "--also_null "
		if i == 0 && !a.survey.given.hasNulls() {
			flag = "--null "
		}
		flags, effects = append(flags, flag+shellWord(text)), append(effects, fmt.Sprintf("%q as null in all columns", text))
	}
	if len(a.items) > 0 {
		flags = append(flags, typesFlag(a.items...))
	} else if !a.survey.given.Types.Auto {
		flags = append(flags, "--types auto")
	}
	flags, effects = append(flags, a.flags...), append(effects, a.effects...)
	w := fmt.Sprintf("add %s to store %s", strings.Join(flags, " "), strings.Join(effects, ", and "))
	for _, text := range a.nulls {
		if names := a.survey.columnsWithValue(text); len(names) > 0 {
			w += fmt.Sprintf("; caution: that also erases %q in %.200s, where it may be a real value",
				text, strings.Join(names, ", "))
		}
	}
	return w
}

// warning returns the warning about a problem in column c. If the advice converts only this column, the warning
// ends with the advice. If the advice cannot convert the column, the warning may instead name the cell that
// prevents the conversion.
func (a *advice) warning(c *surveyedColumn, problem *warn.Message) warn.Warning {
	example := c.firstText
	if problem == warn.QuotedNumbers {
		example = c.firstFormatted
	}
	converts := slices.Contains(a.columns, c)
	makesNumbers := func(v *conversion) bool { return v.kind == typeNumber }
	switch {
	case converts && len(a.columns) == 1:
		return problem.With(c.name, example).WithAdvice(a.wording())
	case !converts && c.codes.found() && slices.ContainsFunc(c.conversions, makesNumbers) && a.survey.canName(c):
		return problem.With(c.name, example).WithAdvice("it seems to contain codes, which " +
			typesFlag(typeItem(c.name, typeText)) + " keeps; if they are amounts, use the type number")
	case !converts && c.obstacle != "" && c.obstacle != example:
		example += ", and " + c.obstacle
	}
	return problem.With(c.name, example)
}

// canName reports whether --types can refer to column c. The column must be in every header, and its name
// must not match any other column.
func (s *TypeSurvey) canName(c *surveyedColumn) bool {
	folded := fold(c.name)
	return folded != "" && s.spellings[folded] == 1 && c.headers == s.headers && isPrintable(lineBreaks.Replace(c.name))
}

// lineBreaks replaces line breaks and non-breaking spaces, which cannot be pasted into a command, with
// spaces. The result still matches the same column name.
var lineBreaks = strings.NewReplacer("\r\n", " ", "\n", " ", "\u00a0", " ")

func isPrintable(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) })
}

// shellWord quotes text so that both a POSIX shell and Arion's prompt read it as one literal word.
func shellWord(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

var plainWord = regexp.MustCompile(`^[-\w.][-\w.,=]*$`)

// CommandLine joins words into a command line that can be pasted into a shell, quoting them where necessary.
func CommandLine(words []string) string {
	words = slices.Clone(words)
	for i, word := range words {
		if !plainWord.MatchString(word) {
			words[i] = shellWord(word)
		}
	}
	return strings.Join(words, " ")
}
