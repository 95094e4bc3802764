package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/arionkv/arion/test/tier"
)

const module = "github.com/arionkv/arion/"

// starters are the functions and methods that run their argument on another goroutine.
var starters = []string{"AddCleanup", "AfterFunc", "Eventually", "EventuallyWithT", "Go", "Never", "Parallel", "RunParallel", "SetFinalizer"}

// concurrentImport matches the packages that may call our code on a goroutine of their own: some of
// the standard library, and every other library unless passiveImport matches it.
var (
	concurrentImport = regexp.MustCompile(`^(net/http|net/rpc|os/exec|os/signal|testing/synctest)(/|$)|^[^/]+\.`)
	passiveImport    = regexp.MustCompile(`^(github\.com/(apache/thrift|cespare/xxhash|sirupsen/logrus|spf13/pflag|stretchr/testify)|golang\.org/x/(crypto|sys|text))/?`)
)

var testName = regexp.MustCompile(`^(Test|Fuzz|Example)`)

var raceConstraint = regexp.MustCompile(`^//go:build .*\brace\b`)

// files describes the source files of a package, or its test files.
type files struct {
	starts  bool     // they start a goroutine
	foreign bool     // they import a library that matches concurrentImport
	imports []string // the directories of our own packages
}

type pkg struct {
	source, tests files
	hasTests      bool
	raceTagged    bool // a file is built only with the detector, or only without

	testNames       []string // with fuzz targets and examples
	raceTaggedTests []string
	marks           map[string]tier.Marks // by test name
}

// tree has the packages of the workspace by directory.
type tree map[string]*pkg

// readTree parses the Go files below root. The module test/clients is not part of the workspace.
func readTree(root string) (tree, error) {
	t := tree{}
	return t, filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name, err := filepath.Rel(root, path)
		name = filepath.ToSlash(name)
		switch {
		case err != nil || name == ".":
			return err
		case d.IsDir() && (d.Name()[0] == '.' || d.Name() == "testdata" || slices.Contains([]string{"bin", "data", "test/clients"}, name)):
			return filepath.SkipDir
		case d.IsDir() || !strings.HasSuffix(name, ".go"):
			return nil
		}
		parsed, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		t.add(name, parsed)
		return checkMarks(name, parsed)
	})
}

func (t tree) add(name string, file *ast.File) {
	dir := filepath.ToSlash(filepath.Dir(name))
	if t[dir] == nil {
		t[dir] = &pkg{marks: map[string]tier.Marks{}}
	}
	p, part := t[dir], &t[dir].source
	var tests []string
	if strings.HasSuffix(name, "_test.go") {
		p.hasTests, part = true, &p.tests
		for _, test := range testsOf(file) {
			tests = append(tests, test.Name.Name)
			p.marks[test.Name.Name] = marksOf(test)
		}
	}
	p.testNames = append(p.testNames, tests...)
	if isRaceTagged(file) {
		p.raceTagged = true
		p.raceTaggedTests = append(p.raceTaggedTests, tests...)
	}
	for _, spec := range file.Imports {
		path, _ := strconv.Unquote(spec.Path.Value) // the parser has checked it
		if imported, ours := strings.CutPrefix(path, module); ours {
			part.imports = append(part.imports, imported)
		} else if concurrentImport.MatchString(path) && !passiveImport.MatchString(path) {
			part.foreign = true
		}
	}
	part.starts = part.starts || startsGoroutine(file)
}

func testsOf(file *ast.File) (tests []*ast.FuncDecl) {
	for _, declaration := range file.Decls {
		f, ok := declaration.(*ast.FuncDecl)
		if ok && f.Recv == nil && f.Name.Name != "TestMain" && testName.MatchString(f.Name.Name) {
			tests = append(tests, f)
		}
	}
	return tests
}

// marksOf returns the marks among the top-level statements of a test.
func marksOf(test *ast.FuncDecl) (marks tier.Marks) {
	for _, statement := range test.Body.List {
		if s, ok := statement.(*ast.ExprStmt); ok {
			name := tierFunction(s.X)
			marks.Deep = marks.Deep || name == "Deep"
			marks.NoRace = marks.NoRace || name == "NoRace"
			marks.NeverRace = marks.NeverRace || name == "NeverRace"
		}
	}
	return marks
}

// tierFunction returns the name of the function of package tier that node calls, or "".
func tierFunction(node ast.Node) string {
	if call, ok := node.(*ast.CallExpr); ok {
		if name, ok := strings.CutPrefix(types.ExprString(call.Fun), "tier."); ok {
			return name
		}
	}
	return ""
}

// checkMarks rejects a mark in a helper or a subtest. The plan would not see it, so it might exclude its test from
// every tier.
func checkMarks(name string, file *ast.File) error {
	visible := map[ast.Node]bool{}
	for _, test := range testsOf(file) {
		for _, statement := range test.Body.List {
			if s, ok := statement.(*ast.ExprStmt); ok {
				visible[s.X] = true
			}
		}
	}
	for node := range ast.Preorder(file) {
		if mark := tierFunction(node); slices.Contains([]string{"Deep", "NoRace", "NeverRace"}, mark) && !visible[node] {
			return fmt.Errorf("%s: call tier.%s at the top level of a test function", name, mark)
		}
	}
	return nil
}

func isRaceTagged(file *ast.File) bool {
	return slices.ContainsFunc(file.Comments, func(group *ast.CommentGroup) bool {
		return slices.ContainsFunc(group.List, func(c *ast.Comment) bool { return raceConstraint.MatchString(c.Text) })
	})
}

func startsGoroutine(file *ast.File) bool {
	for node := range ast.Preorder(file) {
		switch node := node.(type) {
		case *ast.GoStmt:
			return true
		case *ast.SelectorExpr:
			if slices.Contains(starters, strings.TrimSuffix(node.Sel.Name, "f")) {
				return true
			}
		}
	}
	return false
}

// withDetector returns the directories to test with the race detector.
func (t tree) withDetector() (race []string) {
	for _, dir := range slices.Sorted(maps.Keys(t)) {
		p := t[dir]
		if !p.hasTests || isDriver(dir) {
			continue
		}
		concurrent := p.source.starts || p.tests.starts
		if !slices.Contains(sequential, dir) {
			concurrent = t.links(p, func(f files) bool { return f.starts || f.foreign })
		}
		if concurrent || p.raceTagged {
			race = append(race, dir)
		}
	}
	return race
}

// wiring is the package that makes the program's servers. It links every front, and the shell through the console.
const wiring = "cmd/arion/server"

// withProgram returns the directories whose tests link the wiring, as the harness for processes does too.
func (t tree) withProgram() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(t)), func(dir string) bool {
		return !t[dir].hasTests || !t.links(t[dir], func(f files) bool { return slices.Contains(f.imports, wiring) })
	})
}

// links reports whether any files in the test program of a package match. A package that is not known matches.
func (t tree) links(p *pkg, matches func(files) bool) bool {
	seen := map[string]bool{}
	var reaches func(files) bool
	reaches = func(f files) bool {
		return matches(f) || slices.ContainsFunc(f.imports, func(dir string) bool {
			if seen[dir] {
				return false
			}
			seen[dir] = true
			return t[dir] == nil || reaches(t[dir].source)
		})
	}
	return reaches(p.source) || reaches(p.tests)
}
