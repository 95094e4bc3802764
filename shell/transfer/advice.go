package transfer

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
)

// A column that stays text gets advice on the flags that convert it. Each set of flags is tried on all surveyed cells
// with the code of the import itself, and is dropped at the first cell that fails.

// advisedCenturyStart reads the years of most files rightly. The advice states its range.
const advisedCenturyStart = 1950

// conversion is a set of flags that has converted all cells of a column so far.
type conversion struct {
	kind    cellType
	mapper  mapper // has the flags
	column  column // takes what the conversion notes, in place of the real one
	example string
}

// conversionsFor returns the conversions that the user's flags leave open, the likeliest first.
func conversionsFor(given *Options) (all []*conversion) {
	add := func(kind cellType, o Options) {
		all = append(all, &conversion{kind: kind, mapper: mapper{Options: o}})
	}
	if !given.DecimalComma {
		add(typeNumber, Options{})
	}
	add(typeNumber, Options{DecimalComma: true})
	century := cmp.Or(given.CenturyStart, advisedCenturyStart)
	for _, order := range []string{"mdy", "dmy"} {
		if given.DateOrder == "" || given.DateOrder == order {
			add(typeTime, Options{DateOrder: order, CenturyStart: century, Zone: cmp.Or(given.Zone, time.UTC)})
		}
	}
	return all
}

// try converts a cell. inferred is the type that it has without further flags.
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

// advice returns the end of a warning that names flags which give the column a type, or "" if none do.
func (s *TypeSurvey) advice(c *surveyedColumn) string {
	var flags, effects []string
	if c.missing > 0 {
		if c.isKey || !c.nullable || !isPrintable(c.missingText) {
			return ""
		}
		flags = []string{"--null " + shellWord(c.missingText)}
		effects = []string{fmt.Sprintf("%q as null in all columns", c.missingText)}
	}
	if c.json || c.commonType(c.cells-c.missing) == typeText {
		more, effect := s.conversionFlags(c)
		if more == nil {
			return ""
		}
		flags, effects = append(flags, more...), append(effects, effect)
	} else if !s.given.Types.Auto {
		flags = append(flags, "--types auto")
	}
	return "; add " + strings.Join(flags, " ") + " to store " + strings.Join(effects, ", and ")
}

// conversionFlags returns the flags of the best conversion that is left, and describes their effect.
func (s *TypeSurvey) conversionFlags(c *surveyedColumn) (flags []string, effect string) {
	viable := slices.DeleteFunc(slices.Clone(c.conversions), func(v *conversion) bool {
		mixesScales := v.column.unit == "%" && c.counts[typeNumber] > 0 // as 50% and 0.25 do
		return mixesScales || (v.mapper.DecimalComma && !s.given.DecimalComma && s.decimalPoints)
	})
	name := lineBreaks.Replace(c.name)
	if len(viable) == 0 || !isPrintable(name) || !s.canName(c) {
		return nil, ""
	}
	v := viable[0]
	item := name + "=" + string(v.kind)
	if strings.ContainsAny(item, `,"`) { // the flag's value is a line of CSV
		item = `"` + strings.ReplaceAll(item, `"`, `""`) + `"`
	}
	flags, effect = []string{"--types " + shellWord("auto,"+item)}, cmp.Or(v.example, "numbers")
	hasRival := len(viable) > 1 && viable[1].kind == v.kind
	if v.kind == typeNumber {
		switch {
		case v.mapper.DecimalComma && !s.given.DecimalComma:
			flags = append(flags, "--decimal_comma")
		case hasRival && viable[1].example != v.example:
			effect += "; a further --decimal_comma stores " + viable[1].example
		}
		return flags, effect
	}
	if c.shortYears && s.given.CenturyStart == 0 {
		flags = append(flags, fmt.Sprint("--century_start ", advisedCenturyStart))
		effect += fmt.Sprintf(", with years from %d to %d", advisedCenturyStart, advisedCenturyStart+99)
	}
	if c.openOrder && s.given.DateOrder == "" {
		flags = append(flags, "--date_order "+v.mapper.DateOrder)
		if hasRival {
			effect += "; no cell shows whether the day comes first, so write dmy if it does"
		}
	}
	if c.shortYears && !c.yearIsLast {
		effect += "; that is wrong if these dates begin with their year, which then needs four digits"
	}
	return flags, effect
}

// canName reports whether --types can name the column: every header has it, and the name matches no other column.
func (s *TypeSurvey) canName(c *surveyedColumn) bool {
	folded := fold(c.name)
	return folded != "" && s.spellings[folded] == 1 && c.headers == s.headers
}

// lineBreaks replaces what cannot be pasted with spaces, which match the same names.
var lineBreaks = strings.NewReplacer("\r\n", " ", "\n", " ", "\u00a0", " ")

func isPrintable(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) })
}

// shellWord quotes text in the way that both a POSIX shell and Arion's prompt read.
func shellWord(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }
