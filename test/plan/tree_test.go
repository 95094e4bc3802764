package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/tier"
)

func TestPlan(t *testing.T) {
	const empty = "package p"
	root := t.TempDir()
	for name, text := range map[string]string{
		"pure/a.go":                    `package p; import "strings"`,
		"pure/a_test.go":               `package p; import "github.com/stretchr/testify/require"`,
		"untested/a.go":                `package p; func f() { go f() }`,
		"importer/a.go":                `package p; import "` + module + `untested"`,
		"importer/a_test.go":           empty,
		"timer/a_test.go":              `package p; var _ = time.AfterFunc`,
		"usestimer/a_test.go":          `package p; import "` + module + `timer"`,
		"library/a_test.go":            `package p; import "example.com/pool"`,
		"server/a_test.go":             `package p; import "net/http/httptest"`,
		"allocations/a_test.go":        "//go:build linux && !race\n\n" + empty,
		"replica/apply/a_test.go":      `package p; import "` + module + `untested"`,
		"replica/engine/lsm/a.go":      `package p; func f() { wg.Go(f) }`,
		"replica/engine/lsm/a_test.go": empty,
	} {
		require.NoError(t, os.MkdirAll(filepath.Join(root, filepath.Dir(name)), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(root, name), []byte(text), 0o600))
	}
	tree, err := readTree(root)
	require.NoError(t, err)
	race := tree.withDetector()
	require.Equal(t, []string{"allocations", "importer", "library", "replica/engine/lsm", "server", "timer"}, race)
	first := tree.firstTier().dirs
	require.Subset(t, first, []string{"allocations", "pure", "replica/apply", "usestimer"})
	require.NotContains(t, first, "untested")
}

func TestPackagesThatStartTheProgram(t *testing.T) {
	importing := func(dir string) files { return files{imports: []string{dir}} }
	all := tree{
		wiring:    {source: importing("front")},
		"front":   {hasTests: true},
		"harness": {source: importing(wiring)},
		"chaos":   {hasTests: true, tests: importing("harness")},
		"other":   {hasTests: true, tests: importing("chaos")},
	}
	require.Equal(t, []string{"chaos"}, all.withProgram())
}

func TestMarksAreReadOnlyAtTheTopOfATest(t *testing.T) {
	read := func(source string) (tree, error) {
		root := t.TempDir()
		require.NoError(t, os.WriteFile(filepath.Join(root, "a_test.go"), []byte("package p; "+source), 0o600))
		return readTree(root)
	}
	all, err := read(`func TestA(t *testing.T) { tier.Deep(t); tier.NoRace(t, "slow") }; func TestB(t *testing.T) {}`)
	require.NoError(t, err)
	require.Equal(t, map[string]tier.Marks{"TestA": {Deep: true, NoRace: true}, "TestB": {}}, all["."].marks)

	for _, hidden := range []string{
		`func helper(t *testing.T) { tier.Deep(t) }`,
		`func TestA(t *testing.T) { t.Run("", func(t *testing.T) { tier.Deep(t) }) }`,
	} {
		_, err = read(hidden)
		require.ErrorContains(t, err, "call tier.Deep at the top level")
	}
}
