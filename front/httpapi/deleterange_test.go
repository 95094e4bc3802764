package httpapi

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/gatetest"
)

func TestDeletingARange(t *testing.T) {
	s := newSite(t, gatetest.Options{Shards: 2})
	fill := func() {
		for _, sortKey := range []string{"", "a", "ab", "b", "c"} {
			s.ok("PUT "+inQuery("h", sortKey), "v")
		}
	}
	s.ok("PUT records/hh/a", "v")
	for request, left := range map[string]string{
		"/h?all=true":                           "",
		"?hash_key=h&all":                       "",
		"/h?sort_key_from=b":                    "h/ h/a h/ab",
		"/h?sort_key_below=b":                   "h/b h/c",
		"/h?sort_key_prefix=a":                  "h/ h/b h/c",
		"/h?sort_key_prefix=%FF":                "h/ h/a h/ab h/b h/c",
		"/h?sort_key_prefix=a&sort_key_from=ab": "h/ h/a h/b h/c",
	} {
		fill()
		s.ok("DELETE records"+request, "")
		require.Equal(t, left, strings.Join(s.keys("records?hash_key=h"), " "), request)
	}
	fill()
	for _, request := range []string{
		"/h", "/h/", "?all", "?hash_key=&all", "/h?all=false", "/h?sort_key_prefix=", "/h?sort_key_from=", "/h?all&sort_key_from=b",
		"/h?all&sort_key_suffix=b", "/h?sort_key_from=c&sort_key_below=a",
	} {
		s.fails(errInvalid, "DELETE records"+request, "")
	}
	s.fails(errInvalid, "DELETE records/h?all", "", "If-Match", `"1"`)
	require.Len(t, s.keys("records?"), 6)
}
