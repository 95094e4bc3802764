// Command portable checks the types of Arion's code as it is built for other systems, and without a C
// compiler. It finds calls that only Linux has in seconds, where cross builds take minutes and cannot
// include the packages with C code. That code itself is not checked.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

const module = "github.com/arionkv/arion/"

// target is one way to build some packages.
type target struct{ os, arch, cgo, packages string }

const program = "cmd/arion client/..."

var targets = []target{
	{"darwin", "arm64", "1", program},
	{"darwin", "amd64", "0", program},
	{"windows", "amd64", "0", program},
	{"linux", "amd64", "0", "config idl/... kv/... client/... shell/... meta/..."},
}

// listed is what go list says about a package.
type listed struct {
	ImportPath, Dir   string
	GoFiles, CgoFiles []string
	ImportMap         map[string]string // for the packages that the standard library vendors
}

// parsed holds the files that have been read, most of which all targets share.
var (
	positions = token.NewFileSet()
	parsed    = map[string]*ast.File{}
)

func main() {
	log.SetFlags(0)
	for _, t := range targets {
		if err := t.check(); err != nil {
			log.Fatalf("%s/%s with CGO_ENABLED=%s would not build:\n%v", t.os, t.arch, t.cgo, err)
		}
	}
}

// check goes through the packages, each after those that it imports.
func (t target) check() error {
	list := exec.Command("go", "list", "-deps", "-json=ImportPath,Dir,GoFiles,CgoFiles,ImportMap")
	for pattern := range strings.FieldsSeq(t.packages) {
		list.Args = append(list.Args, module+pattern)
	}
	list.Env, list.Stderr = append(os.Environ(), "GOOS="+t.os, "GOARCH="+t.arch, "CGO_ENABLED="+t.cgo), os.Stderr
	out, err := list.Output()
	if err != nil {
		return fmt.Errorf("go list: %w", err)
	}
	checked := map[string]*types.Package{"unsafe": types.Unsafe}
	var problems []error
	for packages := json.NewDecoder(bytes.NewReader(out)); packages.More(); {
		var p listed
		if err := packages.Decode(&p); err != nil {
			return err
		}
		if checked[p.ImportPath] != nil {
			continue
		}
		files, err := p.parse()
		if err != nil {
			return err
		}
		ours := strings.HasPrefix(p.ImportPath, module)
		config := types.Config{
			Importer: imports{p.ImportMap, checked}, Sizes: types.SizesFor("gc", t.arch), FakeImportC: true, IgnoreFuncBodies: !ours,
			Error: func(err error) {
				// Without the C compiler, expressions that involve C have no type.
				if ours && (len(p.CgoFiles) == 0 || strings.Contains(err.Error(), "undefined: ")) {
					problems = append(problems, err)
				}
			},
		}
		checked[p.ImportPath], _ = config.Check(p.ImportPath, positions, files, nil) // Error has seen every error
	}
	return errors.Join(problems...)
}

func (p listed) parse() ([]*ast.File, error) {
	var files []*ast.File
	for _, name := range slices.Concat(p.GoFiles, p.CgoFiles) {
		path := filepath.Join(p.Dir, name)
		if parsed[path] == nil {
			file, err := parser.ParseFile(positions, path, nil, parser.SkipObjectResolution)
			if err != nil {
				return nil, err
			}
			parsed[path] = file
		}
		files = append(files, parsed[path])
	}
	return files, nil
}

// imports resolves the imports of one package.
type imports struct {
	renamed map[string]string
	checked map[string]*types.Package
}

func (i imports) Import(path string) (*types.Package, error) {
	if to, ok := i.renamed[path]; ok {
		path = to
	}
	if p := i.checked[path]; p != nil {
		return p, nil
	}
	return nil, fmt.Errorf("go list has not listed %s", path)
}
