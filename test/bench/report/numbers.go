package report

import (
	"strconv"
	"strings"
)

// Count writes 1500 as 1.5k.
func Count(v float64) string { return prefixed(v, 1000, []string{"", "k", "M", "G"}) }

// Bytes writes 1536 as 1.5 KB.
func Bytes(v float64) string { return prefixed(v, 1024, []string{" B", " KB", " MB", " GB"}) }

func prefixed(v, base float64, units []string) string {
	u := 0
	// What would be written as a whole thousand belongs to the next unit.
	for u < len(units)-1 && v >= base*0.9995 {
		v, u = v/base, u+1
	}
	text := strconv.FormatFloat(v, 'f', 2, 64)
	if v >= 100 {
		text = strconv.FormatFloat(v, 'f', 0, 64)
	} else if v >= 10 {
		text = strconv.FormatFloat(v, 'f', 1, 64)
	}
	if strings.Contains(text, ".") {
		text = strings.TrimRight(strings.TrimRight(text, "0"), ".")
	}
	return text + units[u]
}
