package aerospike

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
)

func TestDetailsIncludeWhatTheLevelAsksFor(t *testing.T) {
	all := Details{Subcode: 2, Message: "no", Text: &TextSpan{Offset: 300, Length: 1}}
	for _, tc := range []struct {
		name    string
		details Details
		info4   byte
		want    string
	}{
		{"no level", all, 0x1f, ""},
		{"subcode", all, 0x20, "\x81\x01\x02"},
		{"subcode, but there is none", Details{Message: "no"}, 0x20, ""},
		{"message", all, 0x40, "\x82\x01\x02\x02\xda\x00\x02no"},
		{
			"trace of a text", all, 0x60,
			"\x83\x01\x02\x02\xda\x00\x02no\x03\x84\x01\x01\x08\x02\x09\xce\x00\x00\x01\x2c\x0a\x01",
		},
		{"trace of a compiled expression", Details{InExpression: true}, 0x60, "\x81\x03\x81\x01\x01"},
		{"trace, but no expression", Details{Subcode: 1}, 0x60, "\x81\x01\x01"},
	} {
		request := Message{Info4: tc.info4}
		require.Equal(t, tc.want, string(tc.details.Encode(request.DetailLevel())), tc.name)
	}
}

func TestLongMessageIsCutBetweenCharacters(t *testing.T) {
	d := Details{Subcode: 200, Message: "x" + strings.Repeat("é", 2000), Text: &TextSpan{1 << 20, 1 << 20}}
	require.LessOrEqual(t, len(d.Encode(DetailTrace)), 1024)
	d.Subcode = 0
	require.True(t, utf8.Valid(d.Encode(DetailMessage)[5:]))
}
