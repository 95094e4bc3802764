package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestLockedKeepsTheLock: what a caller of xLocked has seen under the lock still holds afterwards.
func TestLockedKeepsTheLock(t *testing.T) {
	for _, f := range sources(t) {
		for _, name := range unlockers(t, filepath.Join("../..", f.path), nil) {
			t.Errorf("%s: %s releases its caller's lock: end its name in AndUnlock, or in AndRelock if it takes it again", f.path, name)
		}
	}
	require.Equal(t, []string{"aLocked", "bLocked"}, unlockers(t, "", `package p
		func (c *T) aLocked() { c.mu.Unlock(); c.mu.Lock() }
		func (c *T) bLocked() { c.failAndUnlock() }
		func (c *T) innerLocked() { c.other.Lock(); c.other.Unlock() }`))
}

// unlockers finds the functions named xLocked that unlock before they have locked. src is as for parser.ParseFile.
func unlockers(t *testing.T, file string, src any) (names []string) {
	parsed, err := parser.ParseFile(token.NewFileSet(), file, src, parser.SkipObjectResolution)
	require.NoError(t, err)
	for _, d := range parsed.Decls {
		if f, ok := d.(*ast.FuncDecl); ok && strings.HasSuffix(f.Name.Name, "Locked") && unlocksFirst(f) {
			names = append(names, f.Name.Name)
		}
	}
	return names
}

func unlocksFirst(f *ast.FuncDecl) bool {
	for n := range ast.Preorder(f) {
		s, ok := n.(*ast.SelectorExpr)
		switch {
		case !ok:
		case s.Sel.Name == "Lock" || s.Sel.Name == "RLock":
			return false
		case strings.HasSuffix(s.Sel.Name, "Unlock") || strings.HasSuffix(s.Sel.Name, "AndRelock"):
			return true
		}
	}
	return false
}
