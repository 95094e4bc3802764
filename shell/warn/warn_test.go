package warn

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var testRefusal = DefineRefusal("test-refusal", "A refusal of this test.")

func TestPlaceAndAdviceKeepTheKindOfAWarning(t *testing.T) {
	w := testRefusal.Newf("the column %q is empty", "n").WithAdvice("omit it").At("a.csv")
	require.Equal(t, `a.csv: the column "n" is empty; omit it [test-refusal]`, w.String())
	require.True(t, w.Refuses())
}

func TestCodesAreLowerCaseWords(t *testing.T) {
	for _, c := range Codes() {
		assert.Regexp(t, `^[a-z]+(-[a-z]+)+$`, c.Name)
		assert.NotEmpty(t, c.Description, c.Name)
	}
	require.Panics(t, func() { Define(testRefusal.Name, "A second use of a code.") })
}
