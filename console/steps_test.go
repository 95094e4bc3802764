package console

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/test/fakekv"
)

func TestSteps(t *testing.T) {
	for next, want := range map[string][]stepView{
		"look at its log; node list -d": {{Text: "look at its log"}, {Text: "node list -d", Command: true}},
		"if they are lost: shard recover 2.2 --dry-run": {
			{Text: "if they are lost:"}, {Text: "shard recover 2.2 --dry-run", Command: true},
		},
		"if it is lost: arion meta recover":       {{Text: "if it is lost:"}, {Text: "arion meta recover", Terminal: true}},
		"backup create file:a users":              {{Text: "backup create file:a users", Terminal: true}},
		"cluster metas, and wait for the new one": {{Text: "cluster metas, and wait for the new one"}},
		"drop index a if it is unused":            {{Text: "drop index a if it is unused"}},
		"add a node: see the manual":              {{Text: "add a node: see the manual"}},
	} {
		require.Equal(t, want, stepsOf(next))
	}
}

var (
	formatVerb = regexp.MustCompile(`%(\[\d\])?[sd]`)
	adviceName = regexp.MustCompile(`(?i)^(next|try|remedy)$|advice`)
)

// textOfExpression returns the text that an expression of strings builds, with 1.1 for each variable part. That is a
// valid name of both a table and a shard.
func textOfExpression(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(e.Value) // empty for a number
		return strings.ReplaceAll(formatVerb.ReplaceAllString(text, "1.1"), "1.1.1.1", "1.1")
	case *ast.BinaryExpr:
		return textOfExpression(e.X) + textOfExpression(e.Y)
	case *ast.CallExpr:
		if f, ok := e.Fun.(*ast.SelectorExpr); ok && f.Sel.Name == "Sprintf" {
			return textOfExpression(e.Args[0])
		}
	}
	return "1.1"
}

// adviceIn returns the expressions that a node passes to doctor.find as advice, or stores under a name for advice.
func adviceIn(node ast.Node) (advice []ast.Expr) {
	switch n := node.(type) {
	case *ast.CallExpr:
		if f, ok := n.Fun.(*ast.SelectorExpr); ok && f.Sel.Name == "find" {
			return n.Args[len(n.Args)-1:]
		}
	case *ast.AssignStmt:
		for i, left := range n.Lhs {
			if name, ok := left.(*ast.Ident); ok && adviceName.MatchString(name.Name) && i < len(n.Rhs) {
				advice = append(advice, n.Rhs[i])
			}
		}
	case *ast.FuncDecl:
		for inner := range ast.Preorder(n) {
			if r, ok := inner.(*ast.ReturnStmt); ok && adviceName.MatchString(n.Name.Name) {
				advice = append(advice, r.Results...)
			}
		}
	}
	return advice
}

// Every step that the console presents as a command of the shell must be one, without words after it. The advice is
// read from doctor's source, so a new finding is covered too.
func TestSuggestedCommandsAreWellFormed(t *testing.T) {
	paths, err := filepath.Glob("../ops/*.go")
	require.NoError(t, err)
	suggested := map[string]bool{}
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		require.NoError(t, err)
		for node := range ast.Preorder(file) {
			for _, advice := range adviceIn(node) {
				for _, step := range stepsOf(textOfExpression(advice)) {
					if step.Command || (step.Terminal && !strings.HasPrefix(step.Text, "arion ")) {
						suggested[step.Text] = true
					}
				}
			}
		}
	}
	require.Greater(t, len(suggested), 40)

	metas := fakekv.Start(t, fakekv.Options{}).Metas()
	addresses := strings.NewReplacer("node disk 1.1", "node disk", "--to 1.1", "--to "+metas[0])
	for line := range suggested {
		commands, err := parse.Line(addresses.Replace(line))
		require.NoError(t, err, line)
		require.Len(t, commands, 1, line)
		var out strings.Builder
		s := &command.Session{
			Metas: metas, Timeout: time.Second, Interactive: true, Printer: &render.Printer{Out: &out, Err: &out},
		}
		assert.NotEqual(t, cli.ExitUsage, s.Run(t.Context(), commands[0]), "%s: %s", line, &out)
		s.Close()
	}
}
