package httpapi

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/gateway"
	"github.com/arionkv/arion/test/gatetest"
)

// page is what writePage writes.
type page struct {
	Records []recordJSON `json:"records"`
	pageEnd
}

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
	require.Equal(t, 10, decoded[countJSON](t, s.ok("GET count", "")).Count)
	var divided []string
	for part := range 3 {
		divided = append(divided, s.keys(fmt.Sprint("records?limit=2&parts=3&part=", part))...)
	}
	require.Equal(t, s.keys("records?"), divided)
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
		s.ok("PUT records/h/"+sortKey, strings.Repeat("v", gateway.PageBytes/2+1))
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
		"records?part=1":                                 "together",
		"records?reverse":                                "hash key",
		"records?part=2&parts=2":                         "from 0 to 1",
		"count?limit=1":                                  "unknown parameter",
		"records?hash_key=" + strings.Repeat("h", 65535): "limit is 65534",
	} {
		require.Contains(t, s.fails(errInvalid, "GET "+listing, ""), says)
	}
}

func TestListingsAndQueriesSelectAlike(t *testing.T) {
	s := newSite(t, gatetest.Options{Shards: 2})
	for _, hashKey := range []string{"", "g", "h"} {
		s.ok("PUT "+inQuery(hashKey, "a"), "")
		s.ok("PUT "+inQuery(hashKey, "ab"), "")
	}
	for filter, want := range map[string]int{
		"hash_key=": 2, "hash_key=h&sort_key_below=": 2, "sort_key_from=ab": 3, "hash_key_suffix=g&sort_key_contains=b": 1,
	} {
		require.Len(t, s.keys("records?"+filter), want, filter)
		require.Equal(t, s.keys("records?"+filter), s.keys("query?scan&limit=1&"+filter))
		for _, count := range []string{"GET count?", "GET query/count?scan&"} {
			a := s.ok(count+filter, "")
			require.Equal(t, want, decoded[countJSON](t, a).Count, filter)
			require.Equal(t, strings.Contains(filter, "below"), a.header.Get(warningHeader) != "")
		}
	}
	s.fails(errInvalid, "POST query", `{"hash_key": "h", "sort_key_below": ""}`)
}

// The cursors are from release 0.11.0.
func TestOutdatedCursorsAreRefused(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	for _, sortKey := range []string{"a", "b", "c"} {
		s.ok("PUT records/h/"+sortKey, "")
	}
	for listing, cursor := range map[string]string{
		"records?":                  "pIyoDgzRAAFoYg",
		"records/h?reverse":         "MSqTNQzRAAFoYg",
		"records/h?sort_key_from=a": "veA0EgzRAAFoYg",
		"query?scan":                "CBu9tQAM0QABaGEA",
		"query?hash_key=h&reverse&sort_key_prefix=": "hNlnAgAM0QABaGM",
	} {
		require.Contains(t, s.fails(errInvalid, "GET "+listing+"&cursor="+cursor, ""), "start again without the cursor")
	}
}

func TestPagesHaveTheMembersOfOtherAnswers(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	for _, value := range []string{"", "\"\\\n\x00é", "\xff", `{"a":[1]}`, `{"a":1,"a":2}`, "null"} {
		s.ok("PUT records/a/b", value)
		for _, form := range []string{"", "base64", "documents", "base64&documents"} {
			batch := s.ok("POST batch?"+form, `{"operations": [{"op": "get", "hash_key": "a", "sort_key": "b"}]}`)
			listed := decoded[page](t, s.ok("GET records?"+form, "")).Records[0]
			require.Equal(t, decoded[resultsJSON](t, batch).Results[0].valueJSON, listed.valueJSON)
		}
	}
}
