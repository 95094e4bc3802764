package textfile

import (
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEncodingsUnderTheNamesOfIANA(t *testing.T) {
	for name, want := range map[string]string{
		"cp850": "Çø", "IBM850": "Çø", "cp437": "Ç¢", "cp852": "ÇŤ",
		"latin1": "€›", "iso-8859-1": "€›", "ascii": "€›", // HTML's meaning, which is windows-1252
	} {
		r, err := NewReader(strings.NewReader("\x80\x9b"), name)
		require.NoError(t, err, name)
		line, err := r.Line(100)
		require.NoError(t, errors.Join(err, r.Check(line.Text)), name)
		require.Equal(t, want, string(line.Text), name)
	}
	for _, unsupported := range []string{"utf-7", "utf-32", "iso-2022-kr"} {
		_, err := NewReader(strings.NewReader(""), unsupported)
		require.ErrorContains(t, err, "is unknown")
	}
}
