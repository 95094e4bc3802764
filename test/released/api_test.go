package released

import (
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const module = "github.com/arionkv/arion/"

// output runs a program in the directory of this package. Starting it in the module's directory would make Go's
// test cache depend on the time of that directory, which changes with the README.
func output(t *testing.T, name string, args ...string) string {
	t.Helper()
	var errs strings.Builder
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Stderr = &errs
	out, err := cmd.Output()
	require.NoError(t, err, errs.String())
	return string(out)
}

func readFile(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	require.NoError(t, err)
	return string(text)
}

func TestReleasedGoAPI(t *testing.T) {
	exports, public := map[string]string{}, []string{}
	list := output(t, "go", "-C", Root(t), "list", "-trimpath", "-e", "-export", "-deps", "-f", "{{.ImportPath}} {{.Name}} {{.DepOnly}} {{.Export}}",
		"./client/...", "./config", "./idl/code", "./idl/pegasus/code", "./idl/thrift/store",
		"./test/fakekv", "./test/onebox")
	for line := range strings.Lines(list) {
		f := strings.SplitN(strings.TrimSuffix(line, "\n"), " ", 4)
		exports[f[0]] = f[3]
		if f[3] != "" && f[1] != "main" && f[2] == "false" && !strings.Contains(f[0], "/internal/") {
			public = append(public, f[0])
		}
	}
	from := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	a := api{seen: map[types.Object]bool{}, scope: func(path string) *types.Scope {
		p, err := from.Import(path)
		require.NoError(t, err)
		return p.Scope()
	}}
	for _, path := range public {
		for _, name := range a.scope(path).Names() {
			a.object(a.scope(path).Lookup(name))
		}
	}
	requireNoNewInternalTypes(t, a.seen)
	Check(t, "go", a.entries)
}

// requireNoNewInternalTypes fails if the public API exposes a further type of the servers, which could then never
// change. The types that earlier releases have exposed stay promised.
func requireNoNewInternalTypes(t *testing.T, exposed map[types.Object]bool) {
	recorded := readFile(t, "lists", "go.txt")
	internal := regexp.MustCompile(`^(kv|replica|meta|internal)[./]`)
	var added []string
	for o := range exposed {
		_, isType := o.(*types.TypeName)
		name := shortPath(o.Pkg()) + "." + o.Name()
		if isType && internal.MatchString(name) && !strings.Contains(recorded, "\n"+name+" ") {
			added = append(added, name)
		}
	}
	require.Empty(t, added, "declare types of the client's own in place of these")
}

// api collects the exported declarations of packages, and those of every type of the module that they expose.
type api struct {
	scope   func(path string) *types.Scope
	seen    map[types.Object]bool
	entries []string
}

func (a *api) add(format string, args ...any) {
	a.entries = append(a.entries, fmt.Sprintf(format, args...))
}

func shortPath(p *types.Package) string { return strings.TrimPrefix(p.Path(), module) }

func (a *api) object(o types.Object) {
	if !o.Exported() || a.seen[o] {
		return
	}
	a.seen[o] = true
	name := shortPath(o.Pkg()) + "." + o.Name()
	switch o := o.(type) {
	case *types.Const:
		a.add("%s const %s = %s", name, a.text(o.Type()), o.Val().ExactString())
	case *types.Var:
		a.add("%s var %s", name, a.text(o.Type()))
	case *types.Func:
		a.add("%s %s", name, a.text(o.Type()))
	case *types.TypeName:
		if o.IsAlias() {
			a.add("%s = %s", name, a.text(o.Type()))
		} else {
			a.members(name, o.Type())
			a.constants(o)
		}
	}
}

// constants adds those of a type, without which a program could not use it.
func (a *api) constants(of *types.TypeName) {
	scope := a.scope(of.Pkg().Path())
	for _, name := range scope.Names() {
		if c, ok := scope.Lookup(name).(*types.Const); ok && c.Type() == of.Type() {
			a.object(c)
		}
	}
}

func (a *api) members(name string, t types.Type) {
	switch under := t.Underlying().(type) {
	case *types.Struct:
		a.add("%s struct", name)
		if types.Comparable(t) {
			a.add("%s is comparable", name)
		}
		a.fields(name, under)
	case *types.Interface: // in one entry, since a further method breaks those who implement it
		var methods []string
		for m := range under.Methods() {
			methods = append(methods, m.Name()+" "+a.text(m.Type()))
		}
		a.add("%s interface{%s}", name, strings.Join(methods, "; "))
		return
	default:
		a.add("%s %s", name, a.text(under))
	}
	ofValue := types.NewMethodSet(t)
	for m := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		if !m.Obj().Exported() || strings.HasPrefix(m.Obj().Name(), "ReadField") { // Thrift's compiler exports its helpers
			continue
		}
		a.add("%s.%s %s", name, m.Obj().Name(), a.text(m.Type()))
		if ofValue.Lookup(nil, m.Obj().Name()) != nil {
			a.add("%s.%s needs no pointer", name, m.Obj().Name())
		}
	}
}

// fields includes those that an embedded struct without an exported name promotes.
func (a *api) fields(name string, s *types.Struct) {
	for f := range s.Fields() {
		if inner, ok := f.Type().Underlying().(*types.Struct); ok && f.Embedded() && !f.Exported() {
			a.fields(name, inner)
		} else if f.Exported() {
			a.add("%s.%s %s", name, f.Name(), a.text(f.Type()))
		}
	}
}

// standardAliases keep their names, because compilers differ in what they resolve them to.
var standardAliases = []string{"any", "encoding/json.RawMessage"}

// text writes a type without the names of parameters, which callers do not depend on, and adds the types that it names.
func (a *api) text(t types.Type) string {
	if name := t.String(); slices.Contains(standardAliases, name) {
		return name
	}
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		return a.named(t)
	case *types.Pointer:
		return "*" + a.text(t.Elem())
	case *types.Slice:
		return "[]" + a.text(t.Elem())
	case *types.Map:
		return "map[" + a.text(t.Key()) + "]" + a.text(t.Elem())
	case *types.Signature:
		params := a.tuple(t.Params())
		if t.Variadic() {
			params += "..."
		}
		return strings.TrimSuffix("func("+params+") ("+a.tuple(t.Results())+")", " ()")
	default:
		return types.TypeString(t, shortPath)
	}
}

func (a *api) named(t *types.Named) string {
	o := t.Obj()
	if o.Pkg() == nil {
		return o.Name()
	}
	if strings.HasPrefix(o.Pkg().Path(), module) {
		a.object(o)
	}
	var args []string
	for arg := range t.TypeArgs().Types() {
		args = append(args, a.text(arg))
	}
	return shortPath(o.Pkg()) + "." + o.Name() + strings.TrimPrefix("["+strings.Join(args, ", ")+"]", "[]")
}

func (a *api) tuple(vars *types.Tuple) string {
	var all []string
	for v := range vars.Variables() {
		all = append(all, a.text(v.Type()))
	}
	return strings.Join(all, ", ")
}

var (
	cComment     = regexp.MustCompile(`(?s)/\*.*?\*/|//[^\n]*`)
	cDeclaration = regexp.MustCompile(`(?m)^#define ARION_\w+ .*|^\w[^;{#]*\barion_[^;]*;`)
)

func TestReleasedReaders(t *testing.T) {
	var entries []string
	header := cComment.ReplaceAllString(readFile(t, Root(t), "clients/c/arion_embedded.h"), "")
	for _, declaration := range cDeclaration.FindAllString(header, -1) {
		entries = append(entries, "C "+strings.Join(strings.Fields(declaration), " "))
	}
	python := output(t, "python3", "python_api.py", filepath.Join(Root(t), "clients/python-ikv/ikvpy"))
	Check(t, "readers", slices.AppendSeq(entries, strings.SplitSeq(strings.TrimSpace(python), "\n")))
}

// systemPython prefers the interpreter for which the package manager has installed the client's dependency.
func systemPython() string {
	if path, err := exec.LookPath("/usr/bin/python3"); err == nil {
		return path
	}
	return "python3"
}

func TestReleasedPythonClient(t *testing.T) {
	entries := output(t, systemPython(), "python_api.py", filepath.Join(Root(t), "clients/python/arion"))
	// Users get objects from the client's calls, and do not import its classes through the module of fixtures.
	private := regexp.MustCompile(`__init__|arion\.testing\.(Client|Table|connect)`)
	Check(t, "python", slices.DeleteFunc(strings.Split(strings.TrimSpace(entries), "\n"), private.MatchString))
}
