package expr

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/seed"
)

func TestDocumentExtractsLikeTheFunction(t *testing.T) {
	lists := []*Paths{pathsOf(t, singlePaths...), pathsOf(t, "a[*]", "b[*].c", "c[0]")}
	var plain, compiled Document
	CompilePaths(&compiled, lists...)
	for _, row := range randomRows(seed.Rand(t)) {
		plain.Reset(row)
		compiled.Reset(row)
		for _, p := range lists {
			for i := range p.Len() {
				want := string(Extract(p, i, row))
				if want != string(plain.Extract(p, i)) || want != string(compiled.Extract(p, i)) {
					require.Failf(t, "wrong field", "%s of %q is not %q", p.Strings()[i], row.Value, want)
				}
			}
		}
	}
}
