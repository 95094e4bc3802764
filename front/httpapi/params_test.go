package httpapi

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/gatetest"
)

func TestEmptyFlags(t *testing.T) {
	s := newSite(t, gatetest.Options{Shards: 1})
	s.ok("PUT records/u/a", `{"n":1}`)
	const update = `{"set": "n = 1"}`
	for request, body := range map[string]string{
		"DELETE records?hash_key=u&all=":                   "",
		"DELETE records?all=&hash_key=u":                   "",
		"DELETE records/u?%61ll=":                          "",
		"POST records/u/b/update?create=":                  update,
		"POST record/update?create=&hash_key=u&sort_key=b": update,
	} {
		require.Contains(t, s.fails(errInvalid, request, body), "is empty", request)
	}
	s.fails(errInvalid, "POST records/u/b/update", `{"set": "n = 1", "create": ""}`)
	require.Equal(t, []string{"u/a"}, s.keys("records?hash_key=u"))

	// A bare flag is true, and so are the other empty flags.
	s.ok("POST records/u/b/update?create&return=", update)
	require.Equal(t, []string{"u/b", "u/a"}, s.keys("records?hash_key=u&reverse=&keys_only="))
	s.ok("POST record/update?hash_key=u&sort_key=b&create=false", update)

	// A key may look like an empty flag.
	s.ok("PUT record?hash_key=all=&sort_key=x%26create=", "v")
	s.ok("DELETE records?hash_key=all=&all", "")
	s.ok("DELETE records/u?all", "")
	require.Empty(t, s.keys("records?"))
}
