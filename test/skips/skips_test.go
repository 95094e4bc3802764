package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/tier"
)

func TestSkipsAreFoundAmongParallelTests(t *testing.T) {
	skips, ran, err := parseEvents([]byte(`{"Action":"skip","Package":"untested"}
{"Action":"output","Package":"` + module + `a","Test":"TestA/x","Output":"    seed.go:24: repeat with 1\n"}
{"Action":"output","Package":"` + module + `a","Test":"TestA/x","Output":"    a_test.go:9: needs root\n"}
{"Action":"output","Package":"b","Test":"TestA/x","Output":"    b_test.go:9: another test\n"}
{"Action":"output","Package":"` + module + `a","Test":"TestA/x","Output":"--- SKIP: TestA/x (0.00s)\n"}
{"Action":"skip","Package":"` + module + `a","Test":"TestA/x"}
{"Action":"pass","Package":"b","Test":"TestA/x"}
{"Action":"skip","Package":"b","Test":"TestB"}
{"Action":"output","Package":"b","Test":"TestC","Output":"    b_test.go:5: ` + tier.SkipReason + ` slow\n"}
{"Action":"skip","Package":"b","Test":"TestC"}
{"Action":"pass","Package":"b"}
`))
	require.NoError(t, err)
	require.Equal(t, 1, ran, "neither a skip nor a package counts")
	require.Len(t, skips, 2)
	require.Equal(t, "a TestA/x: needs root", skips[0].String())
	require.Equal(t, "b TestB: no reason is given", skips[1].String())

	_, _, err = parseEvents([]byte(`{"Action":"sk`))
	require.Error(t, err)
}

func TestOnlyListedSkipsPass(t *testing.T) {
	const list = "# a comment\n[ci] needs root\na TestA\n\n[ci release] a tool\nb *\n"
	for _, tc := range []struct {
		kind, dir, test, reason string
		allowed                 bool
	}{
		{"ci", "a", "TestA", "needs root: not permitted", true},
		{"ci", "a", "TestA/subtest", "needs root", true},
		{"release", "b", "TestAny", "a tool", true},
		{"release", "a", "TestA", "needs root", false},
		{"ci", "a", "TestAnother", "needs root", false},
		{"ci", "a", "TestA", "a tool", false},
		{"ci", "b", "TestA", "needs root", false},
	} {
		s := skip{tc.dir, tc.test, []string{tc.reason}}
		err := check([]skip{s}, list, tc.kind)
		if tc.allowed {
			require.NoError(t, err)
		} else {
			require.ErrorContains(t, err, s.String(), "%+v", tc)
		}
	}
	require.NoError(t, check(nil, list, "ci"))
}

func TestMistakesAreNamed(t *testing.T) {
	require.ErrorContains(t, check(nil, "", "CI"), "want ci or release")
	for _, list := range []string{"\na TestA", "\n[nightly] slow", "\n[ci]", "[ci] slow\nTestA"} {
		require.ErrorContains(t, check(nil, list, "ci"), "allowed.txt:2:", list)
	}
}

func TestListedTestsAndReasonsExist(t *testing.T) {
	sources := func(dir string) string {
		paths, err := filepath.Glob(filepath.Join("..", "..", dir, "*.go"))
		require.NoError(t, err)
		var all strings.Builder
		for _, path := range paths {
			text, err := os.ReadFile(path)
			require.NoError(t, err)
			all.Write(text)
		}
		return all.String()
	}
	rules, err := parseRules(allowedText)
	require.NoError(t, err)
	harness := sources("test/cluster")
	for _, r := range rules {
		text := sources(r.dir)
		test, _, _ := strings.Cut(r.test, "/")
		require.True(t, test == "*" || strings.Contains(text, "func "+test+"("), "%s has no %s", r.dir, test)
		require.True(t, strings.Contains(text+harness, `("`+r.reason), "no test of %s says %q", r.dir, r.reason)
	}
}

func TestOnlySkipsForLackOfRootOrADiskAreRerun(t *testing.T) {
	const list = "[ci rerun] needs root\na *\n[ci] a tool\nb *\n"
	tool := skip{"b", "TestRecord", []string{"a tool"}}
	arguments, err := rerunArguments([]skip{
		{"c", "TestUnlisted", []string{"an unknown reason"}},
		{"a", "TestMount/ext4_(small)", []string{"needs root: not permitted"}},
		{"a", "TestChroot", []string{"needs root"}},
		tool,
	}, list)
	require.NoError(t, err)
	require.Equal(t, []string{`-run=^TestUnlisted$|^TestMount$/^ext4_\(small\)$|^TestChroot$`, "./a", "./c"}, arguments)

	arguments, err = rerunArguments([]skip{tool}, list)
	require.NoError(t, err)
	require.Empty(t, arguments)
}
