package expr

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/release"
)

func TestNullIsTestedInEachElement(t *testing.T) {
	for _, c := range []struct {
		path, value   string
		null, notNull bool
	}{
		{"a[*].b", `{"a":[{"c":1},2]}`, true, false},
		{"a[*].b", `{"a":[{"b":"May"},{"b":null}]}`, true, true},
		{"a[*].b", `{"a":[{"b":[]},{"b":false}]}`, false, true},
		{"a[*].b", `{"a":[]}`, false, false},
		{"a[*].b", `{}`, false, false},
		{"a[*].b", `{"a":[{},{"b":1}],`, false, false},
		{"a[*]", `{"a":[null]}`, true, false},
		{"a[*].b[*].c", `{"a":[{},{"b":[{"c":1}]}]}`, false, true},
	} {
		for test, want := range map[string]bool{" is null": c.null, " is not null": c.notNull} {
			f, r := filterOf(t, c.path+test), Row{Value: []byte(c.value)}
			require.Equal(t, want, f.Match(r), "%s in %s", f, c.value)
			require.Equal(t, !want, filterOf(t, "not "+c.path+test).Match(r), "not %s in %s", f, c.value)
		}
	}
}

func TestNullInElementsHasItsOwnForm(t *testing.T) {
	f := filterOf(t, "a[*] is not null")
	require.Equal(t, "\x07\x0f\x00\x02\x00\x01a\x80\x80\x80\x80\x08\x00", string(f.Encoded()))
	require.Equal(t, release.ElementWise.Level(), EncodedLevel(f.Encoded()))
	_, err := DecodeFilter(append([]byte{formFilter + formExtended}, f.Encoded()[1:]...))
	require.ErrorIs(t, err, ErrEncoding)
	require.Equal(t, release.Arrays.Level(), EncodedLevel(filterOf(t, "a[*] is null").Encoded()))
}
