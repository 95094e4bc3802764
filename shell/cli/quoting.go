package cli

import (
	"regexp"
	"strings"

	"github.com/arionkv/arion/shell/warn"
)

var (
	escape      = regexp.MustCompile(`\\.`)
	variableUse = regexp.MustCompile(`\$\{([^}]*)\}`)
)

// quotingMistakes looks for escapes and variables in the quoted strings of an expression that do not mean what they
// mean in SQL or in the rest of a script.
func quotingMistakes(text string, variables map[string]string) (mistakes []warn.Warning) {
	for _, quoted := range quotedText.FindAllString(text, -1) {
		for _, found := range escape.FindAllString(quoted, -1) {
			if quoted[0] == '\'' && strings.ContainsAny(found[1:], "bfnrt") {
				mistakes = append(mistakes, warn.ControlEscape.Newf(`%s in single quotes is a control character; `+
					`write \%[1]s for a backslash and a letter, or use double quotes for that character`, found))
				break
			}
		}
		for _, found := range variableUse.FindAllStringSubmatch(quoted, -1) {
			if _, defined := variables[found[1]]; defined {
				mistakes = append(mistakes, warn.UnexpandedVariable.Newf(`%s is not replaced in single quotes; `+
					`write ? with --arg=%[1]s for its value, or \x24{%s} for these characters`, found[0], found[1]))
			}
		}
	}
	return mistakes
}
