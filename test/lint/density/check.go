package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	maxColumns = 120 // a tab counts as one
	// longLiteral is the length from which a string excuses its line, so that messages can be searched for.
	longLiteral = 80
)

const (
	tooLong    = "the line is longer than 120 columns"
	sideEffect = "the head of this statement has a side effect; give it a line of its own"
	tooMany    = "three or more expressions are assigned at once"
	mixed      = "&& and || are mixed without parentheses"
)

// check returns the faults of a Go file by line. Missing parentheses count only if they are asked for.
func check(name, source string, parentheses bool) (map[int]string, error) {
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, name, source, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil || ast.IsGenerated(file) {
		return nil, err
	}
	faults := map[int]string{}
	excused := map[int]bool{}
	for node := range ast.Preorder(file) {
		first := positions.Position(node.Pos()).Line
		if fault := faultOf(node); fault != "" {
			faults[first] = fault
		}
		for _, operand := range bareConjunctions(node) {
			if parentheses {
				faults[positions.Position(operand.OpPos).Line] = mixed
			}
		}
		if literal, ok := node.(*ast.BasicLit); ok && len(literal.Value) >= longLiteral {
			for line := first; line <= positions.Position(node.End()).Line; line++ {
				excused[line] = true
			}
		}
	}
	for i, line := range strings.Split(source, "\n") {
		if utf8.RuneCountInString(line) > maxColumns && !excused[i+1] {
			faults[i+1] = tooLong
		}
	}
	return faults, nil
}

func faultOf(node ast.Node) string {
	switch node := node.(type) {
	case *ast.IfStmt:
		return faultOfHead(node.Init)
	case *ast.SwitchStmt:
		return faultOfHead(node.Init)
	case *ast.AssignStmt:
		if len(node.Rhs) >= 3 {
			return tooMany
		}
	}
	return ""
}

// bareConjunctions returns the operands of || that have && outside of parentheses.
func bareConjunctions(node ast.Node) []*ast.BinaryExpr {
	or, ok := node.(*ast.BinaryExpr)
	if !ok || or.Op != token.LOR {
		return nil
	}
	var bare []*ast.BinaryExpr
	for _, operand := range []ast.Expr{or.X, or.Y} {
		if and, ok := operand.(*ast.BinaryExpr); ok && and.Op == token.LAND {
			bare = append(bare, and)
		}
	}
	return bare
}

// faultOfHead allows a head to declare variables, or to assign err or ok.
func faultOfHead(head ast.Stmt) string {
	assignment, assigns := head.(*ast.AssignStmt)
	if head == nil || assigns && (assignment.Tok == token.DEFINE || slices.ContainsFunc(assignment.Lhs, isOutcome)) {
		return ""
	}
	return sideEffect
}

func isOutcome(target ast.Expr) bool {
	name, ok := target.(*ast.Ident)
	return ok && (name.Name == "err" || name.Name == "ok")
}
