package expr

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSkipPlainFindsEachSpecialByteAtEachPlace(t *testing.T) {
	const length = 125
	for place := range length {
		for c := range 256 {
			text := bytes.Repeat([]byte("# ]\xa2\xdc"), length/5)
			text[place] = byte(c)
			want := length
			if c < ' ' || c == '"' || c == '\\' {
				want = place
			}
			require.Equal(t, want, skipPlain(text, 0), "byte %#x", c)
		}
	}
}

func TestCheckingAndFindingAtOnceIsLikeDoingEachAlone(t *testing.T) {
	const whole = `{"b":{"a":1},"\u0061" : [2,{}], "a":3,"c":"x","":null} `
	paths, err := ParsePaths("a", "a[0]", "b.a", "size(c)", "d")
	require.NoError(t, err)
	for place := range len(whole) {
		for _, edit := range []string{"", " ", `"`, `\`, ",", ":", "{", "}", "]", "a", "1", "\x01"} {
			for _, rest := range []string{"", whole[place:], whole[place+1:]} {
				row := Row{Value: []byte(whole[:place] + edit + rest)}
				var doc []byte
				if json.Valid(row.Value) {
					doc = row.Value
				}
				require.Equal(t, doc != nil, isJSON(row.Value, MaxNesting), "%q", row.Value)
				for i := range paths.Len() {
					var d Document
					d.Reset(row)
					require.Equal(t, paths.list[i].path.read(&row, doc, nil), d.Value(paths, i).v, "%q", row.Value)
					require.Equal(t, doc, d.json())
				}
			}
		}
	}
}
