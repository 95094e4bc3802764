package expr

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestUnequalToNullMeansIsNotNull(t *testing.T) {
	documents := []string{`{}`, `{"a":null}`, `{"a":1}`}
	for text, want := range map[string][]bool{
		`a != null`:                    {false, false, true},
		`a <> NULL`:                    {false, false, true},
		`not a = null`:                 {true, false, true},
		`not (a != null)`:              {true, true, false},
		`not (not a != null)`:          {false, false, true},
		`not (b = 1 or not a != null)`: {false, false, true},
		`a[*] != null`:                 {true, true, true},
		`not b = 1 and a != null`:      {false, false, true},
	} {
		f, err := ParseFilter(text)
		require.NoError(t, err)
		again, err := ParseFilter(f.String())
		require.NoError(t, err)
		require.Equal(t, f.Encoded(), again.Encoded(), text)
		for i, document := range documents {
			row := Row{Value: []byte(document)}
			require.Equal(t, want[i], f.Match(row), "%s in %s", text, document)
			require.Equal(t, want[i], f.Replacing(func(_ int, test *Filter) *Filter { return test }).Match(row))
		}
	}
	f, err := ParseFilter("a != ?", nil)
	require.NoError(t, err)
	require.False(t, f.Match(Row{Value: []byte(`{}`)}))
}

func TestRemoveUsesTheOriginalPositions(t *testing.T) {
	for text, want := range map[string]string{
		`remove l[1], l[2]`:        `{"l":[0,{"x":3}],"n":1}`,
		`remove l[0], n, l[2]`:     `{"l":[1,{"x":3}]}`,
		`remove l[0], l[3].x`:      `{"l":[1,2,{}],"n":1}`,
		`remove l[0], l[0]`:        `{"l":[2,{"x":3}],"n":1}`,
		`remove l[0], remove l[1]`: `{"l":[1,{"x":3}],"n":1}`,
	} {
		u := updateOf(t, text)
		got, fault := u.Apply(Row{Value: []byte(`{"l":[0,1,2,{"x":3}],"n":1}`)})
		require.Equal(t, NoFault, fault)
		require.JSONEq(t, want, string(got), text)
		require.Equal(t, u.Encoded(), updateOf(t, u.String()).Encoded(), text)
	}
}
