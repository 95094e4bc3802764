package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPackedStatementsAreFound(t *testing.T) {
	long := strings.Repeat("x", maxColumns)
	for statement, want := range map[string]string{
		"if n++; n > 1 {}":               sideEffect,
		"switch n = f(); n {}":           sideEffect,
		"a, b, c = 1, 2, 3":              tooMany,
		"f(a && b || c)":                 mixed,
		"if a || b || c && d {}":         mixed,
		"x = a && (b || c && d)":         mixed,
		"x = (a && b) || !(c && d)":      "",
		"x = a && (b || c)":              "",
		long + "()":                      tooLong,
		`f("` + long + `")`:              "",
		"a, b, c = f()":                  "",
		"if n := f(); n > 1 {}":          "",
		"if n, err = f(); err != nil {}": "",
	} {
		faults, err := check("a.go", "package p; func _() {\n"+statement+"\n}", true)
		require.NoError(t, err)
		require.Equal(t, want, faults[2], statement)
	}
}

func TestParenthesesCanBeLeftUnchecked(t *testing.T) {
	faults, err := check("a.go", "package p; var x = a && b || c", false)
	require.NoError(t, err)
	require.Empty(t, faults)
}

func TestOnlyAddedLinesCount(t *testing.T) {
	diff := "+++ b/a.go\n@@ -1 +1 @@\n@@ -5,2 +4,0 @@\n@@ -9,0 +8,2 @@ func f() {\n+++ /dev/null\n@@ -1,3 +0,0 @@\n"
	require.Equal(t, map[string][]int{"a.go": {1, 8, 9}}, addedLines(diff))
}
