package xlsx

import (
	"archive/zip"
	"regexp"
	"strings"
)

// A workbook stores a date as a number of days, and only the cell's number format distinguishes it from other numbers.
// Formats also round, abbreviate years and add currency signs, so they are classified, but never applied.

// timeKind says how a format interprets a number of days.
type timeKind int

const (
	noTime timeKind = iota
	dateFormat
	dateTimeFormat
	timeFormat
	durationFormat
)

// readFormats returns the number format of each style. The part may be nil.
func readFormats(styles *zip.File) (byStyle []*numberFormat, _ error) {
	type reference struct {
		ID   int    `xml:"numFmtId,attr"`
		Code string `xml:"formatCode,attr"`
	}
	var stored struct {
		Custom []reference `xml:"numFmts>numFmt"`
		Styles []reference `xml:"cellXfs>xf"`
	}
	if err := decodePart(styles, &stored); err != nil {
		return nil, err
	}
	custom, byID := map[int]string{}, map[int]*numberFormat{}
	for _, f := range stored.Custom {
		custom[f.ID] = f.Code
	}
	for _, style := range stored.Styles {
		if byID[style.ID] == nil {
			byID[style.ID] = newNumberFormat(style.ID, custom)
		}
		byStyle = append(byStyle, byID[style.ID])
	}
	return byStyle, nil
}

var (
	// decoration matches the literal text, colours, locales and padding in a number format.
	decoration = regexp.MustCompile(`"[^"]*"|[\\_*].|\[[^\]]*\]|am/pm|a/p`)
	elapsed    = regexp.MustCompile(`\[(h+|m+|s+)\]`)
	// quantity matches digit placeholders. They identify a number format even if it has an unquoted unit whose
	// letters look like date codes, as in 0.00 USD or CHF #,##0.
	quantity = regexp.MustCompile(`[0#?]|general`)
	// timeParts matches tokens that occur only in time formats, including those with zeros such as ss.00 or
	// hh:00. It does not match a double letter in a unit such as SSP.
	timeParts = regexp.MustCompile(`:|\b[\dymdhst]*(yy|dd|hh|ss)[\dymdhstz]*\b|\bs[.,]?0`)
)

// timeKindOf classifies a format. The IDs of the built-in formats are from ECMA-376, part 1, section 18.8.30.
func timeKindOf(id int, custom map[int]string) timeKind {
	code, isCustom := custom[id]
	code, _, _ = strings.Cut(strings.ToLower(code), ";")
	tokens := decoration.ReplaceAllString(code, "")
	hasTime := strings.ContainsAny(tokens, "hs")
	switch hasDate := strings.ContainsAny(tokens, "yd") || strings.Contains(tokens, "m") && !hasTime; {
	case !isCustom && id == 46, elapsed.MatchString(code):
		return durationFormat
	case quantity.MatchString(tokens) && !timeParts.MatchString(tokens):
		return noTime
	case !isCustom && id == 22, hasDate && hasTime:
		return dateTimeFormat
	case !isCustom && (18 <= id && id <= 21 || id == 32 || id == 33 || id == 45 || id == 47), hasTime:
		return timeFormat
	case !isCustom && (14 <= id && id <= 17 || 27 <= id && id <= 36 || 50 <= id && id <= 58), hasDate:
		return dateFormat
	}
	return noTime
}
