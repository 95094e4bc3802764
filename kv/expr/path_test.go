package expr

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Each {"x"} looks like an object that lasts to the end of the value. Following it would take quadratic time in apply.
func TestSearchStaysWithinAMalformedElement(t *testing.T) {
	doc := []byte(`[` + strings.Repeat(`{"x"},"y",`, 100) + `{"x"},"last",1]`)
	paths, err := ParsePaths("$value[*].last", "size($value[*])")
	require.NoError(t, err)
	require.True(
		t,
		paths.list[0].path.each(false, doc, nil, func(value) bool { return false }),
		"no element has the member",
	)
	small := func(v value) bool { return compare(v, Integer(5).v) < 0 }
	require.True(t, paths.list[1].path.each(false, doc, nil, small))
}

func TestKeysOfAnArrayStayInProportionToItsRecord(t *testing.T) {
	paths, err := ParsePaths("$value[*]")
	require.NoError(t, err)
	row := Row{Value: []byte(`["a","b","c","d"]`)}
	require.Len(t, Keys(paths, row, 268), 4)
	require.Equal(t, [][]byte{{overflowKey}}, Keys(paths, row, 269))
}
