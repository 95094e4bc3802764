package ops

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFindingCodesAreWellFormed(t *testing.T) {
	all := FindingCodes()
	require.Contains(t, all, FindingCode{Code: "disk-full", Description: "A disk is full."})
	for _, c := range all {
		require.Regexp(t, `^[a-z]+(-[a-z0-9]+)+$`, c.Code)
		require.Regexp(t, `^[A-Z][^\n|]+\.$`, c.Description, c.Code)
	}
	require.Panics(t, func() { newCode("disk-full", "Another meaning.") })
}

// The compiler makes every call of doctor.find pass a code. This test closes the remaining ways to report a finding
// without a declared code: appending to doctor.found elsewhere, and making a code without newCode.
func TestEveryFindingHasACode(t *testing.T) {
	paths, err := filepath.Glob("*.go")
	require.NoError(t, err)
	var appendsFindings, makesCodes []string
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		require.NoError(t, err)
		for _, decl := range file.Decls {
			place := path
			if function, ok := decl.(*ast.FuncDecl); ok {
				place = function.Name.Name
			}
			for node := range ast.Preorder(decl) {
				if assignsFound(node) {
					appendsFindings = append(appendsFindings, place)
				}
				if makesCode(node) {
					makesCodes = append(makesCodes, place)
				}
			}
		}
	}
	require.Equal(t, []string{"find"}, appendsFindings, "report findings with doctor.find")
	require.Equal(t, []string{"newCode"}, makesCodes, "declare codes with newCode")
}

func assignsFound(node ast.Node) bool {
	assignment, ok := node.(*ast.AssignStmt)
	if !ok {
		return false
	}
	field, ok := assignment.Lhs[0].(*ast.SelectorExpr)
	return ok && field.Sel.Name == "found"
}

// makesCode reports whether node is a literal of the type code, or declares a variable with its zero value.
func makesCode(node ast.Node) bool {
	var typ ast.Expr
	switch n := node.(type) {
	case *ast.CompositeLit:
		typ = n.Type
	case *ast.ValueSpec:
		typ = n.Type
	}
	name, ok := typ.(*ast.Ident)
	return ok && name.Name == "code"
}
