package xlsx

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/xuri/excelize/v2"
)

// A workbook stores a date as a number of days, and only the cell's number format distinguishes it from other
// numbers. However, formats also round, abbreviate years and add currency signs. Each format is therefore
// replaced by a lossless one before the library applies it. The library would round times to seconds, so the
// replacement for a time format only adds a marker to the number, and times.go formats it. Numbers with
// leading zeros are marked in the same way for numbers.go.

// The lossless number formats that replace a workbook's own formats. The empty format, noFormat, leaves a number
// with all its digits.
const (
	noFormat       = ""
	dateFormat     = `"` + dateMark + days
	dateTimeFormat = `"` + dateTimeMark + days
	timeFormat     = `"` + timeMark + days
	durationFormat = `"` + durationMark + days

	days = `"0.0000000000`
)

// maxFormats limits how many of a workbook's number formats are replaced by lossless formats. Each replacement
// is expensive, because the excelize library compares it with all styles. Excel itself allows about 250 formats.
const maxFormats = 1000

func simplifyFormats(book *excelize.File, numbers numberFormats) error {
	if book.Styles == nil || book.Styles.CellXfs == nil {
		return nil
	}
	custom := map[int]string{}
	if book.Styles.NumFmts != nil {
		for _, f := range book.Styles.NumFmts.NumFmt {
			custom[f.NumFmtID] = f.FormatCode
		}
	}
	const unknownID = -1
	ids, styles := map[string]int{noFormat: unknownID}, book.Styles.CellXfs.Xf
	chosen := make([]int, len(styles))
	for i, style := range styles {
		format := noFormat
		if style.NumFmtID != nil {
			format = simpleFormat(*style.NumFmtID, custom)
			if format == noFormat {
				format = numbers.add(*style.NumFmtID, custom)
			}
		}
		if _, known := ids[format]; !known {
			if len(ids) > maxFormats {
				return fmt.Errorf("it has more than %d number formats", maxFormats)
			}
			added, err := book.NewStyle(&excelize.Style{CustomNumFmt: &format})
			if err != nil {
				return err
			}
			ids[format] = *book.Styles.CellXfs.Xf[added].NumFmtID
		}
		chosen[i] = ids[format]
	}
	for i := range chosen {
		book.Styles.CellXfs.Xf[i].NumFmtID = &chosen[i]
	}
	return nil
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

// simpleFormat returns the replacement for a date or time format, and noFormat for any other format. The IDs
// of the built-in formats are from ECMA-376, part 1, section 18.8.30.
func simpleFormat(id int, custom map[int]string) string {
	code, isCustom := custom[id]
	code, _, _ = strings.Cut(strings.ToLower(code), ";")
	tokens := decoration.ReplaceAllString(code, "")
	hasTime := strings.ContainsAny(tokens, "hs")
	switch hasDate := strings.ContainsAny(tokens, "yd") || strings.Contains(tokens, "m") && !hasTime; {
	case !isCustom && id == 46, elapsed.MatchString(code):
		return durationFormat
	case quantity.MatchString(tokens) && !timeParts.MatchString(tokens):
		return noFormat
	case !isCustom && id == 22, hasDate && hasTime:
		return dateTimeFormat
	case !isCustom && (18 <= id && id <= 21 || id == 32 || id == 33 || id == 45 || id == 47), hasTime:
		return timeFormat
	case !isCustom && (14 <= id && id <= 17 || 27 <= id && id <= 36 || 50 <= id && id <= 58), hasDate:
		return dateFormat
	}
	return noFormat
}
