package expr

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestShapeHasNoParameter(t *testing.T) {
	for _, text := range []string{
		"exists(seen[?])", "exists($value[?])", "exists(a.b[?].c)", "x = $value.seen[?]", "exists(a[*][?]) or exists(b.c)",
	} {
		for _, parameter := range []any{"ada", "ada@example.com", 4711} {
			parsed, err := ParseFilter(text, parameter)
			require.NoError(t, err)
			received, err := DecodeFilter(parsed.Encoded())
			require.NoError(t, err)
			require.Equal(t, text, received.ShapeWithout(parsed.ParameterSteps()))
			require.NotContains(t, received.String(), "?", "the filter is unchanged")
			again, err := ParseFilter(parsed.String())
			require.NoError(t, err)
			require.Equal(t, parsed.Encoded(), again.Encoded())
			require.Equal(t, parsed.ParameterSteps(), again.ParameterSteps())
			if parameter != "ada" {
				require.Equal(t, text, received.ShapeWithout(0), "from a client of an earlier release")
			}
			both, err := And(received, parsed)
			require.NoError(t, err)
			require.Equal(t, parsed.ParameterSteps(), both.ParameterSteps())
		}
	}
}
