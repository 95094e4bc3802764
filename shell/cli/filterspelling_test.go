package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/test/seed"
)

func TestDocumentsWithEqualOutlinesHaveTheSameFields(t *testing.T) {
	rnd := seed.Rand(t)
	pick := func(of ...string) string { return of[rnd.IntN(len(of))] }
	var generate func(depth int) string
	generate = func(depth int) string {
		texts := []string{`"a"`, `"b"`, `"a\":"`, `"\\"`, `"[{"`}
		if depth == 0 || rnd.IntN(4) == 0 {
			return pick("1", "null", pick(texts...))
		}
		form, items := pick("[%s]", "[ %s ]", "{%s}", "{%s}"), make([]string, rnd.IntN(3))
		for i := range items {
			items[i] = generate(depth - 1)
			if form == "{%s}" {
				items[i] = texts[2*i+rnd.IntN(2+i)] + pick(":", " : ") + items[i]
			}
		}
		return fmt.Sprintf(form, strings.Join(items, ","))
	}
	const documents = 3000
	fields := map[string][]string{}
	for range documents {
		document := []byte(generate(3))
		outline, paths := string(appendOutline(nil, document)), pathsIn(expr.Row{Value: document})
		if known, ok := fields[outline]; ok {
			require.Equal(t, known, paths, "%s", document)
		}
		fields[outline] = paths
	}
	require.Less(t, len(fields), documents/2)
}
