package released

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestEveryBreakHasAnUpgradeStep(t *testing.T) {
	newest := strings.Split(readFile(t, checkout, "CHANGELOG.md"), "\n## ")[1]
	newest = strings.Join(strings.Fields(newest), " ")
	for _, b := range breakingChanges {
		assert.NotEmpty(t, b.old)
		assert.NotEmpty(t, b.step, b.old)
		assert.True(t, strings.Contains(newest, b.step), "the changelog lacks the step for %q: %s", b.old, b.step)
		for _, member := range b.members {
			name := "`" + strings.TrimPrefix(member, "rows[].") + "`"
			assert.True(t, strings.Contains(newest, name), "the changelog does not name the member %s", name)
		}
	}
}
