package expr

import (
	"fmt"
	"io/fs"
	"math"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/seed"
)

var singlePaths = slices.Concat(locatedPaths, []string{
	"$value", "$hash_key", "$sort_key", "size(a)", "nocase(b)", "nocase($sort_key)", "b.b.b", "c.c.c",
})

func randomRows(r *rand.Rand) []Row {
	rows := make([]Row, 2000)
	for i := range rows {
		rows[i] = Row{HashKey: []byte(pick(r, "", "a")), SortKey: []byte(pick(r, "A", "ab")), Value: randomDocument(r)}
	}
	return rows
}

// randomCondition returns a valid filter, with any operator and any kind of path.
func randomCondition(r *rand.Rand, depth int) string {
	if depth > 0 {
		return fmt.Sprintf("%s(%s %s %s)",
			pick(r, "", "not "), randomCondition(r, depth-1), pick(r, "and", "or"), randomCondition(r, r.IntN(depth)))
	}
	for {
		path := pick(r, pick(r, singlePaths...), pick(r, "a", "b", "c", "a[*]", "b[*].a"))
		text := strings.NewReplacer(
			"PATH", path, "X", pick(r, sampleScalars...), "Y", pick(r, sampleScalars...),
			"LIST", strings.Join(sampleScalars[r.IntN(len(sampleScalars)):], ","),
		).Replace(pick(r,
			"PATH = X", "PATH != X", "PATH < X", "PATH <= X", "PATH > X", "PATH >= X", "PATH between X and Y",
			"PATH in (X, Y)", "PATH in (LIST)", "PATH in ()", "exists(PATH)", "PATH is null", "PATH is not null",
			"begins_with(PATH, X)", "ends_with(PATH, X)", "contains(PATH, X)", "PATH <= $value.b", "PATH = $sort_key",
		))
		if _, err := ParseFilter(text); err == nil {
			return text
		}
	}
}

// firstDifference describes a row on which a random filter and its compiled form disagree, if it finds one.
func firstDifference(t *testing.T, alter func(*CompiledFilter)) string {
	r := seed.Rand(t)
	rows := randomRows(r)
	for range 2000 {
		f := filterOf(t, randomCondition(r, r.IntN(4)))
		c := CompileFilter(f)
		alter(c)
		for range 150 {
			row := rows[r.IntN(len(rows))]
			want := f.Match(row)
			if !c.NeedsKeys() {
				row = Row{Value: row.Value}
			}
			if c.Match(&row) != want {
				return fmt.Sprintf("%s should be %t for %q, %q, %q", f, want, row.HashKey, row.SortKey, row.Value)
			}
		}
	}
	return ""
}

func TestCompiledFiltersMatchLikePlainOnes(t *testing.T) {
	require.Empty(t, firstDifference(t, func(*CompiledFilter) {}))
}

func TestComparisonOfFiltersFindsPlantedFaults(t *testing.T) {
	for name, plant := range map[string]func(*CompiledFilter){
		"malformed documents never pass": func(c *CompiledFilter) { c.ifMalformed = false },
		"keys are ignored":               func(c *CompiledFilter) { c.readsRow = false },
		"a bound is lost": func(c *CompiledFilter) {
			if first := &c.tests[c.first]; first.op == opGreater && first.numbers != nil {
				first.numbers[0].least = math.MinInt64
			}
		},
	} {
		require.NotEmpty(t, firstDifference(t, plant), name)
	}
}

func TestCompiledFilterReadsMoreFieldsThanATreeHolds(t *testing.T) {
	var tests []string
	for i := range 2 * maxFields {
		tests = append(tests, fmt.Sprintf("outer%d.inner = 1", i))
	}
	c := CompileFilter(filterOf(t, strings.Join(tests, " or ")))
	for i := range len(tests) + 1 {
		row := Row{Value: fmt.Appendf(nil, `{"inner":1,"outer%d":{"other":2,"inner":1}}`, i)}
		require.Equal(t, i < len(tests), c.Match(&row), i)
	}
}

func TestCompiledPathsReadLikePlainOnes(t *testing.T) {
	lists := []*Paths{pathsOf(t, "b.c", "a"), pathsOf(t, singlePaths...), pathsOf(t, "c.b")}
	var plain, compiled Document
	require.False(t, CompilePaths(&compiled, nil, lists[0]))
	require.True(t, CompilePaths(&compiled, lists[:2]...))
	for _, row := range randomRows(seed.Rand(t)) {
		plain.Reset(row)
		compiled.Reset(row)
		slices.Reverse(lists) // so that a path that is not compiled may be the first to check the document
		for _, p := range lists {
			for i := range p.Len() {
				if want, got := plain.Value(p, i), compiled.Value(p, i); !reflect.DeepEqual(want, got) {
					t.Fatalf("%s of %q is %v, not %v", p.Strings()[i], row.Value, want, got)
				}
			}
		}
	}
}

func TestTryAddLeavesTheSameSumAsAdd(t *testing.T) {
	r, p := seed.Rand(t), pathsOf(t, "a", "size(a)", "b")
	var d Document
	CompilePaths(&d, p)
	shortcuts := 0
	for range 1000 {
		var want, got Sum
		terms := []string{pick(r, sampleScalars...), pick(r, sampleScalars...)}
		for range 40 {
			d.Reset(Row{Value: fmt.Appendf(nil, `{"a":%32s%s`, pick(r, terms...), pick(r, "}", "}", "}", ",}"))})
			for i := range p.Len() {
				added := d.TryAdd(&got, p, i)
				if added {
					shortcuts++
				}
				require.Equal(t, want.Add(d.Value(p, i)), added || got.Add(d.Value(p, i)))
			}
		}
		require.Equal(t, want.Len(), got.Len(), terms)
		require.Equal(t, want.Value(), got.Value(), terms)
	}
	require.Greater(t, shortcuts, 1000)
}

func TestCompiledTestsCompareEachPairOfScalars(t *testing.T) {
	for _, operator := range []string{"=", "<", "<=", ">", ">="} {
		for _, operand := range sampleScalars {
			if operator != "=" && slices.Contains(words[:], operand) {
				continue
			}
			f := filterOf(t, "a "+operator+" "+operand)
			c := CompileFilter(f)
			for _, scalar := range sampleScalars {
				row := Row{Value: fmt.Appendf(nil, `{"a":%32s}`, scalar)}
				require.Equal(t, f.Match(row), c.Match(&row), "%s for %s", f, scalar)
			}
		}
	}
}

func TestCompiledFilterDoesNotAllocate(t *testing.T) {
	c := CompileFilter(filterOf(t, `total > 1.5 and address.city = "Köln" and tags[*] = 3 and $sort_key != "x"`))
	doc, passes := []byte(order), false
	require.Zero(t, testing.AllocsPerRun(10, func() { passes = c.Match(&Row{Value: doc}) }))
	require.True(t, passes)
}

// Replicas on different processors must store the same bytes, so apply must not reach the vector scan. This follows
// the only chain of calls that leads there.
func TestOnlyReadsUseCompiledEvaluation(t *testing.T) {
	allowed := map[string][]string{
		"vectorScan(":    {"kv/expr/locator"},
		"newFieldTree(":  {"kv/expr/locator.go", "kv/expr/compiled"},
		"CompileFilter(": {"kv/expr/compiledfilter.go", "kv/query/compiledplan.go"},
		"CompilePaths(":  {"kv/expr/compiledpaths.go", "kv/query/compiledplan.go"},
		"PlanFor(":       {"kv/query/plan.go", "replica/read/"}, // which imports apply, so apply cannot import it
	}
	repository, uses := os.DirFS("../.."), 0
	check := func(file string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(file, ".go") || strings.HasSuffix(file, "_test.go") {
			return err
		}
		source, err := fs.ReadFile(repository, file)
		for call, places := range allowed {
			if strings.Contains(string(source), call) {
				uses++
				covers := func(place string) bool { return strings.HasPrefix(file, place) }
				require.True(t, slices.ContainsFunc(places, covers), "%s must not use %s", file, call)
			}
		}
		return err
	}
	require.NoError(t, fs.WalkDir(repository, "kv", check))
	require.NoError(t, fs.WalkDir(repository, "replica", check))
	require.Greater(t, uses, len(allowed))
}
