package lint

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// followsTheCompiler reports whether the results of a package may change with the version of Go.
func followsTheCompiler(imported string) bool {
	return imported == "unicode" ||
		within(imported, []string{"regexp", "encoding/json", "golang.org/x/text", "github.com/go-json-experiment"})
}

// reviewedImports are the uses of such packages in code that apply links. No replicated result depends on the compiler
// through them. See docs/design/0071-compilers.md.
var reviewedImports = []string{
	// Checksums hold the results of these.
	"kv/unicode15/case.go golang.org/x/text/cases",
	"kv/unicode15/case.go golang.org/x/text/language",
	"kv/unicode15/normal.go golang.org/x/text/unicode/norm",
	"kv/unicode15/regex/disguise.go regexp/syntax",
	"kv/unicode15/regex/disguise.go unicode",
	"kv/unicode15/regex/fold.go unicode",
	"kv/unicode15/regex/regex.go regexp",
	"kv/unicode15/regex/regex.go regexp/syntax",
	"kv/unicode15/regex/rewrite.go regexp",
	"kv/unicode15/regex/rewrite.go regexp/syntax",
	"kv/unicode15/regex/rewrite.go unicode",
	"kv/unicode15/regex/print.go regexp/syntax",
	"kv/unicode15/regex/search.go regexp/syntax",
	"kv/unicode15/regex/work.go regexp/syntax",

	// These have fixed patterns without classes of Unicode, or get their patterns from kv/unicode15/regex.
	"auth/cert/issue.go regexp",
	"kv/bins/regex.go regexp",
	"kv/bins/regex.go regexp/syntax",
	"kv/bins/text.go regexp/syntax",
	"kv/bins/textchange.go regexp",
	"kv/object/number.go regexp",
	"kv/setting/duplicate.go regexp",
	"kv/setting/recordindex.go regexp",

	// Apply decodes only what the leader has encoded from the same types.
	"auth/acl/rules.go encoding/json",

	// Apply does not call these. It treats the values of settings as bytes.
	"internal/identity/identity.go encoding/json",
	"kv/bins/json.go encoding/json",
	"kv/expr/parseduration.go regexp",
	"kv/expr/parseterm.go regexp",
	"kv/expr/document.go encoding/json",
	"kv/expr/parameter.go encoding/json",
	"kv/setting/bulkload.go encoding/json",
	"kv/setting/duplicate.go encoding/json",
	"kv/setting/index.go encoding/json",
	"kv/setting/recordindex.go encoding/json",
	"kv/setting/rules.go encoding/json",
}

func TestApplyDoesNotFollowTheCompiler(t *testing.T) {
	var found []string
	for _, f := range linkedSources(t, "replica/apply", "meta/catalog") {
		for _, imported := range f.imports {
			if followsTheCompiler(imported) {
				found = append(found, f.path+" "+imported)
			}
		}
	}
	assert.ElementsMatch(t, reviewedImports, found, "use kv/unicode15 and expr.JSON, which no compiler changes")
}
