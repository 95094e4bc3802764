package transfer

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// A line is a record with all that it says, or is refused with its number and a reason.
func TestJSONLines(t *testing.T) {
	at := time.Date(2030, 1, 31, 12, 0, 0, 0, time.UTC)
	for _, tc := range []struct {
		line, refused string
		want          Record
	}{
		{line: `{"hash_key":"h","sort_key":"","value":""}`, want: Record{HashKey: []byte("h"), SortKey: []byte{}, Value: []byte{}}},
		{line: `{"hash_key":{"utf8":"h"},"sort_key":{"b64":"AA=="},"value":"v","expires":"2030-01-31T12:00:00Z","ttl_seconds":5}`,
			want: Record{HashKey: []byte("h"), SortKey: []byte{0}, Value: []byte("v"), Expires: at}},
		{line: `{"error":"too large","partition":3,"hash_key":"h","sort_key":"s","value":"v","expires":null}`,
			want: Record{HashKey: []byte("h"), SortKey: []byte("s"), Value: []byte("v")}},
		{line: `{"hash_key":"z","sort_key":"s","valeu":"x"}`, refused: `it has no value; its fields are "hash_key", "sort_key", "valeu"`},
		{line: `{"Hash_Key":7,"value":{"a": [1.0, "\u00e9"]}}`, want: Record{HashKey: []byte("7"), Value: []byte(`{"a":[1.0,"\u00e9"]}`)}},
		{line: `{"hash_key":["z"],"value":"x"}`, refused: "hash_key: a key must be a string or a number"},
		{line: `{"hash_key":"z","value":"x","value":"y"}`, refused: `the field "value" appears more than once`},
		{line: `{"hash_key":"z","value":"x",}`, refused: "it is not valid JSON"},
		{line: `{"hash_key":"z","value":"x"`, refused: "the object is not closed"},
		{line: `{"hash_key":"z","sort_key":"s","value":"x","tll_seconds":9}`, refused: "tll_seconds: there is no such field"},
		{line: `{"hash_key":"z","sort_key":"s","value":null}`, refused: "value: it is null"},
		{line: `{"hash_key":"z","sort_key":"s","value":"x","ttl_seconds":"9x"}`, refused: `ttl_seconds: "9x" is not a time to live`},
		{line: `{"hash_key":"z","sort_key":"s","value":"x","expires":"soon"}`, refused: `expires: "soon" is not a time such as`},
		{line: `{"hash_key":"z","value":{"utf8":"x","note":1}}`, refused: "value: an object with utf8 or b64 stands for bytes"},
		{line: `{"hash_key":"z","value":{"utf8":null}}`, refused: "value: an object with utf8 or b64 stands for bytes"},
		{line: `["z"]`, refused: "it is not a JSON object"},
		{line: `{}`, refused: "it has no hash_key; its fields are none"},
	} {
		r, err := NewReader(JSONL, strings.NewReader("\n"+tc.line), Options{})
		require.NoError(t, err)
		got, err := r.Next()
		if tc.refused == "" {
			require.NoError(t, err, tc.line)
			require.Equal(t, tc.want, got)
			continue
		}
		var bad *Malformed
		require.ErrorAs(t, err, &bad, tc.line)
		require.EqualValues(t, 2, bad.Line)
		require.Contains(t, err.Error(), tc.refused)
		require.NotContains(t, err.Error(), "Go ")
	}
}
