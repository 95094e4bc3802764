package transfer

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/warn"
)

func TestOneDateOfAnotherSpellingGetsAdvice(t *testing.T) {
	warningsOf := func(file string) string {
		survey := &TypeSurvey{}
		outcome(strings.NewReader(file), Options{HashKey: "id", Document: true, Types: Types{Auto: true}, Survey: survey})
		return strings.Join(warn.Texts(survey.Warnings()), "\n")
	}
	const sorted = "id,day\na,2024-01-02\nb,2024-01-03\n"
	require.Empty(t, warningsOf(sorted))
	require.Contains(t, warningsOf(sorted+"c,13.02.2024\n"), `line 4 has "13.02.2024"; add --types 'auto,day=time'`)
}
