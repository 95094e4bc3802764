package warn

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// declared returns the Messages and Templates of this package by name. A Template has no code.
func declared(t *testing.T) map[string]*Message {
	all := map[string]*Message{}
	for _, path := range []string{"commands.go", "imports.go"} {
		for node := range ast.Preorder(parse(t, path)) {
			spec, ok := node.(*ast.ValueSpec)
			if !ok {
				continue
			}
			texts := stringsIn(t, spec.Values[0])
			m := &Message{}
			if _, isCall := spec.Values[0].(*ast.CallExpr); isCall {
				m.code, texts = texts[0], texts[1:]
			}
			m.template = Template{format: texts[0], former: texts[len(texts)-1]}
			all[spec.Names[0].Name] = m
		}
	}
	return all
}

func parse(t *testing.T, path string) *ast.File {
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
	require.NoError(t, err)
	return file
}

// stringsIn returns the values of the string constants in an expression.
func stringsIn(t *testing.T, root ast.Node) (texts []string) {
	ast.Inspect(root, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.BinaryExpr:
			texts = append(texts, strings.Join(append(stringsIn(t, node.X), stringsIn(t, node.Y)...), ""))
			return false
		case *ast.BasicLit:
			text, err := strconv.Unquote(node.Value)
			require.NoError(t, err)
			texts = append(texts, text)
		}
		return true
	})
	return texts
}

// argument prints its position, whatever the verb is.
type argument int

func (a argument) Format(f fmt.State, _ rune) { _, _ = fmt.Fprintf(f, "<%d>", int(a)) }

// argumentsOf returns as many arguments as format needs.
func argumentsOf(format string) (args []any) {
	for strings.Contains(fmt.Sprintf(format, args...), "%!") && len(args) < 10 {
		args = append(args, argument(len(args)))
	}
	return args
}

// released reads the warnings of release 1.2.0. The keys are the names of their variables, and each value is a code
// and a format. The file must never change, because scripts depend on both.
func released(t *testing.T) map[string][2]string {
	text, err := os.ReadFile("testdata/release-1.2.0.txt")
	require.NoError(t, err)
	all := map[string][2]string{}
	for line := range strings.Lines(string(text)) {
		fields := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		all[fields[0]] = [2]string{fields[1], fields[2]}
	}
	return all
}

func TestOnlyReleasedWarningsStopACommand(t *testing.T) {
	current := map[string][2]string{}
	for name, m := range declared(t) {
		current[name] = [2]string{m.code, m.template.former}
	}
	require.Equal(t, released(t), current)
}

func TestOldTextsAcceptTheSameWarnings(t *testing.T) {
	printedBefore := map[Warning]string{}
	var texts []string
	messages := declared(t)
	for name, old := range released(t) {
		args := argumentsOf(old[1])
		w := messages[name].With(args...).At("line 2")
		printedBefore[w] = "line 2: " + fmt.Sprintf(old[1], args...)
		// Try the whole of both wordings, each clause, and each pair of words.
		for _, text := range []string{printedBefore[w], w.Text} {
			texts = append(append(texts, text), strings.Split(text, "; ")...)
			words := strings.Fields(text)
			for i := range len(words) - 1 {
				texts = append(texts, words[i]+" "+words[i+1])
			}
		}
	}
	for w, before := range printedBefore {
		for _, text := range texts {
			if w.AcceptedBy(text) != strings.Contains(before, text) {
				t.Fatalf("--accept %q has changed its effect on %q", text, before)
			}
		}
		for _, c := range Codes() {
			require.NotContains(t, before, c.Name, "the code was a valid --accept text in 1.2.0")
			require.Equal(t, c.Name == w.Code, w.AcceptedBy(c.Name), "--accept %s for %s", c.Name, w)
		}
	}
}

func TestPartOfACodeAcceptsNothing(t *testing.T) {
	w := TotalRow.With()
	require.True(t, w.AcceptedBy("total-row"))
	require.False(t, w.AcceptedBy("total-"))
	require.False(t, w.AcceptedBy("[total-row]"))
	require.False(t, ColumnNotImported.With("total-row").AcceptedBy("total-row"))
}

func TestPlaceAndAdviceKeepTheKindOfAWarning(t *testing.T) {
	w := ColumnNotImported.With("n").WithAdvice(IgnoreColumn.With()).At("a.csv")
	require.Equal(t, `a.csv: the column "n" is not imported; --ignore_columns omits it without this warning `+
		"[column-not-imported]", w.String())
	require.Equal(t, `a.csv: the column "n" is not imported; --ignore_columns leaves it out without this warning`, w.Former)
	require.False(t, FlagIgnored.New("--x has no effect").WithAdvice(Plain("omit it")).At("line 1").Stops())
}

// The compiler and vet cannot check the arguments of With.
func TestCallsPassTheRightNumberOfArguments(t *testing.T) {
	messages := declared(t)
	for name, m := range messages {
		assert.Len(t, argumentsOf(m.template.format), len(argumentsOf(m.template.former)), name)
	}
	calls := 0
	require.NoError(t, filepath.WalkDir("..", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" {
			return err
		}
		for node := range ast.Preorder(parse(t, path)) {
			if name, count := callOfWith(node); messages[name] != nil {
				assert.Len(t, argumentsOf(messages[name].template.format), count, "%s in %s", name, path)
				calls++
			}
		}
		return nil
	}))
	require.Greater(t, calls, 100)
}

// callOfWith returns NAME and the number of arguments if node has the form warn.NAME.With(...).
func callOfWith(node ast.Node) (name string, count int) {
	call, ok := node.(*ast.CallExpr)
	if !ok {
		return "", 0
	}
	method, ok := call.Fun.(*ast.SelectorExpr)
	if !ok || method.Sel.Name != "With" {
		return "", 0
	}
	variable, ok := method.X.(*ast.SelectorExpr)
	if !ok {
		return "", 0
	}
	return variable.Sel.Name, len(call.Args)
}

func TestCodesAreLowerCaseWords(t *testing.T) {
	for _, c := range Codes() {
		assert.Regexp(t, `^[a-z]+(-[a-z]+)+$`, c.Name)
		assert.NotEmpty(t, c.Description, c.Name)
	}
	require.Panics(t, func() { Define("total-row", "A second use of a code.") })
}
