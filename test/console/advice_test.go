package console_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/console"
)

// variable stands for a variable part of a command.
const variable = "§"

var (
	formatVerb = regexp.MustCompile(`%(\[\d\])?[sd]`)
	adviceName = regexp.MustCompile(`(?i)^(next|try|remedy|look)$|advice|^check[A-Z]`)
	reporters  = []string{"find", "warn", "report"} // their last argument is advice
)

// suggestedCommands reads doctor's source, and returns a pattern for each command that it can suggest.
func suggestedCommands(t *testing.T) map[string]*regexp.Regexp {
	paths, err := filepath.Glob("../../ops/*.go")
	require.NoError(t, err)
	patterns := map[string]*regexp.Regexp{}
	for _, path := range append(paths, "../../internal/tasks/kinds.go") {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		require.NoError(t, err)
		for node := range ast.Preorder(file) {
			for _, advice := range adviceIn(node) {
				for _, step := range commandsIn(textOfExpression(advice)) {
					pattern := strings.ReplaceAll(regexp.QuoteMeta(step.Text), variable, `\S+`)
					patterns[step.Text] = regexp.MustCompile("^" + pattern + "$")
				}
			}
		}
	}
	require.Greater(t, len(patterns), 40)
	return patterns
}

func commandsIn(advice string) []console.Step {
	return slices.DeleteFunc(console.StepsOf(advice), func(s console.Step) bool { return !s.Command && !s.Terminal })
}

// textOfExpression returns the text that an expression of strings builds.
func textOfExpression(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(e.Value) // empty for a number
		return formatVerb.ReplaceAllString(text, variable)
	case *ast.BinaryExpr:
		return textOfExpression(e.X) + textOfExpression(e.Y)
	case *ast.CallExpr:
		if nameOf(e.Fun) == "Sprintf" {
			return textOfExpression(e.Args[0])
		}
	}
	return variable
}

func nameOf(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	}
	return ""
}

// adviceIn returns the expressions that a node reports as advice, or stores under a name for advice.
func adviceIn(node ast.Node) (advice []ast.Expr) {
	store := func(name ast.Expr, values []ast.Expr, i int) {
		if adviceName.MatchString(nameOf(name)) && i < len(values) {
			advice = append(advice, values[i])
		}
	}
	switch n := node.(type) {
	case *ast.CallExpr:
		if slices.Contains(reporters, nameOf(n.Fun)) && len(n.Args) > 0 {
			return n.Args[len(n.Args)-1:]
		}
	case *ast.AssignStmt:
		for i, left := range n.Lhs {
			store(left, n.Rhs, i)
		}
	case *ast.ValueSpec:
		for i, name := range n.Names {
			store(name, n.Values, i)
		}
	case *ast.KeyValueExpr:
		store(n.Key, []ast.Expr{n.Value}, 0)
	case *ast.FuncDecl:
		for inner := range ast.Preorder(n) {
			if r, ok := inner.(*ast.ReturnStmt); ok {
				store(n.Name, r.Results, 0)
			}
		}
	}
	return advice
}
