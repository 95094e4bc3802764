package httpapi

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/gatetest"
)

// keys pages through a listing and returns its keys as "hash/sort".
func (s *site) keys(listing string) (keys []string) {
	for cursor := ""; ; {
		p := decoded[page](s.t, s.ok("GET "+listing+"&cursor="+cursor, ""))
		for _, r := range p.Records {
			keys = append(keys, *r.HashKey+"/"+*r.SortKey)
		}
		if cursor = p.Cursor; cursor == "" {
			return keys
		}
	}
}

func TestRangesOfAHashKey(t *testing.T) {
	s := newSite(t, gatetest.Options{Shards: 4})
	for _, k := range []string{"h/", "h/a", "h/ab", "h/b", "h/ba", "h/c", "hh/a", "/a", "/b", "/c"} {
		hashKey, sortKey, _ := strings.Cut(k, "/")
		s.ok("PUT "+inQuery(hashKey, sortKey), "v")
	}
	for filter, want := range map[string]string{
		"":                                     "h/ h/a h/ab h/b h/ba h/c",
		"sort_key_from=ab&sort_key_below=c":    "h/ab h/b h/ba",
		"sort_key_from=c&sort_key_below=a":     "",
		"sort_key_prefix=b":                    "h/b h/ba",
		"sort_key_prefix=a&sort_key_from=aa":   "h/ab",
		"sort_key_suffix=a":                    "h/a h/ba",
		"sort_key_contains=b":                  "h/ab h/b h/ba",
		"sort_key_contains=z":                  "",
		"sort_key_contains=b&sort_key_below=b": "h/ab",
	} {
		keys := strings.Fields(want)
		for _, limit := range []int{1, 2, 100} {
			listing := fmt.Sprintf("records/h?%s&limit=%d", filter, limit)
			require.Equal(t, want, strings.Join(s.keys(listing), " "), listing)
			backwards := s.keys(listing + "&reverse")
			require.Len(t, backwards, len(keys), listing)
			for i, k := range backwards {
				require.Equal(t, keys[len(keys)-1-i], k, listing)
			}
		}
		require.Equal(t, len(keys), decoded[countJSON](t, s.ok("GET count?hash_key=h&"+filter, "")).Count, filter)
	}
	require.ElementsMatch(t, []string{"/a", "/b", "/c"}, s.keys("records?hash_key=&limit=1"), "the empty hash key is not the whole table")
	require.Equal(t, []string{"/b"}, s.keys("records?hash_key=&sort_key_from=b&sort_key_below=c"))
	require.ElementsMatch(t, []string{"h/a", "h/ab", "hh/a"}, s.keys("records?hash_key_prefix=h&sort_key_prefix=a"))
}

func TestScanReturnsEachRecordOnceAcrossASplit(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	var want, got []string
	for i := range 40 {
		want = append(want, fmt.Sprintf("h%d/s", i))
		s.ok("PUT records/"+want[i], "v")
	}
	p := decoded[page](t, s.ok("GET records?limit=7", ""))
	s.Split()
	s.OpenChild()
	for {
		for _, r := range p.Records {
			got = append(got, *r.HashKey+"/"+*r.SortKey)
		}
		if p.Cursor == "" {
			break
		}
		require.Len(t, p.Records, 7, "a page goes on in the next shard")
		p = decoded[page](t, s.ok("GET records?limit=7&cursor="+p.Cursor, ""))
	}
	require.ElementsMatch(t, want, got)
}

func TestPageEndsBySize(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	for _, sortKey := range []string{"a", "b", "c"} {
		s.ok("PUT records/h/"+sortKey, strings.Repeat("v", pageBytes/2+1))
	}
	require.Len(t, decoded[page](t, s.ok("GET records/h", "")).Records, 2)
	require.Len(t, s.keys("records/h?"), 3)
	require.Len(t, decoded[page](t, s.ok("GET records/h?keys_only", "")).Records, 3)
}

func TestListingShowsBytesInBase64(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	version := s.ok("PUT records/h/%FF", "").header.Get("ETag")
	for query, want := range map[string]string{
		"":            `"hash_key": "h", "sort_key_base64": "/w==", "value": ""`,
		"base64=true": `"hash_key_base64": "aA==", "sort_key_base64": "/w==", "value_base64": ""`,
		"keys_only":   `"hash_key": "h", "sort_key_base64": "/w=="`,
	} {
		require.JSONEq(t, `{"records": [{`+want+`, "version": `+version+`}]}`, s.ok("GET records?"+query, "").body)
	}
}

func TestListingsThatMakeNoSense(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	s.ok("PUT records/h/a", "")
	s.ok("PUT records/h/b", "")
	cursor := decoded[page](t, s.ok("GET records/h?limit=1", "")).Cursor
	for listing, says := range map[string]string{
		"records/other?cursor=" + cursor:                 "cursor",
		"records/h?reverse&cursor=" + cursor:             "cursor",
		"records/h?sort_key_prefix=a&cursor=" + cursor:   "cursor",
		"records/h?cursor=" + cursor[:len(cursor)-2]:     "cursor",
		"records/h?cursor=undefined":                     "cursor",
		"records/h?limit=0":                              "limit",
		"records/h?reverse=maybe":                        "true or false",
		"records/h?sort_key_prefix=a&sort_key_suffix=b":  "only one",
		"records/h?hash_key_prefix=h":                    "not both",
		"records/h?sort_key_below=":                      "leave it out",
		"records?reverse":                                "hash key",
		"records?sort_key_from=a":                        "hash_key",
		"count?limit=1":                                  "unknown parameter",
		"records?hash_key=" + strings.Repeat("h", 65535): "limit is 65534",
	} {
		require.Contains(t, s.fails(errInvalid, "GET "+listing, ""), says)
	}
}
