package httpapi

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/gatetest"
)

const putAB = `{"op": "put", "hash_key": "a", "sort_key": "b", "value": "1"}`

func statuses(r resultsJSON) (all []int) {
	for _, result := range r.Results {
		all = append(all, result.Status)
	}
	return all
}

func TestBatchKeepsTheOrderOfEachRecord(t *testing.T) {
	s := newSite(t, gatetest.Options{Shards: 2})
	got := decoded[resultsJSON](t, s.ok("POST batch", `{"operations": [`+putAB+`,
		{"op": "increment", "hash_key": "a", "sort_key": "b", "by": 41, "ttl": 1000},
		{"op": "get", "hash_key": "a", "sort_key": "b"},
		{"op": "delete", "hash_key": "a", "sort_key": "b"},
		{"op": "get", "hash_key": "a", "sort_key": "b"},
		{"op": "put", "hash_key_base64": "/w==", "sort_key": "", "value_base64": "AP8="},
		{"op": "get", "hash_key_base64": "/w==", "sort_key_base64": ""}]}`))
	require.Equal(t, []int{204, 200, 200, 204, 404, 204, 200}, statuses(got))
	require.Zero(t, got.Failed)
	require.Equal(t, "42", *got.Results[2].Value)
	require.InDelta(t, 970, *got.Results[2].TTL, 30)
	require.Equal(t, []byte{0, 0xff}, *got.Results[6].ValueBase64)
	require.Equal(t, got.Results[5].Version, got.Results[6].Version)
}

func TestBatchSaysWhichPartsFailed(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	s.ok("PUT records/a/text", "x")
	a := s.do("POST batch", `{"operations": [`+putAB+`,
		{"op": "increment", "hash_key": "a", "sort_key": "text"},
		{"op": "put", "hash_key": "a", "sort_key": "text", "value": "y", "if_version": "0"}]}`)
	require.Equal(t, http.StatusMultiStatus, a.status)
	got := decoded[resultsJSON](t, a)
	require.Equal(t, []int{204, 409, 412}, statuses(got))
	require.Equal(t, 2, got.Failed)
	require.Equal(t, "1", s.ok("GET records/a/b", "").body)
}

func TestAtomicBatchIsAllOrNothing(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	version := s.ok("PUT records/a/old", "x").header.Get("ETag")
	move := func(ifVersion string) string {
		return `{"atomic": true, "operations": [` + putAB + `, {"op": "get", "hash_key": "a", "sort_key": "old"},
			{"op": "delete", "hash_key": "a", "sort_key": "old", "if_version": ` + ifVersion + `},
			{"op": "get", "hash_key": "a", "sort_key": "old"}]}`
	}
	s.fails(errPrecondition, "POST batch", move(`"0"`))
	require.Equal(t, []string{"a/old"}, s.keys("records?"))
	got := decoded[resultsJSON](t, s.ok("POST batch", move(version)))
	require.Equal(t, []int{204, 200, 204, 404}, statuses(got))
	require.Equal(t, "x", *got.Results[1].Value)
	require.Equal(t, []string{"a/b"}, s.keys("records?"))
}

func TestBadBatchRunsNoOperation(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	const keys = `"hash_key": "a", "sort_key": "c"`
	for second, says := range map[string]string{
		`{"op": "set", ` + keys + `, "value": ""}`:                     `/operations/1: op must be`,
		`{"op": "delete", "hash_key": "a"}`:                            "sort_key",
		`{"op": "put", ` + keys + `}`:                                  "requires a value",
		`{"op": "put", ` + keys + `, "value": null}`:                   "requires a value",
		`{"op": "put", ` + keys + `, "value": 5}`:                      "/operations/1/value",
		`{"op": "put", ` + keys + `, "value": "\ud800"}`:               "surrogate",
		`{"op": "put", ` + keys + `, "value": "` + "\xe9" + `"}`:       "UTF-8",
		`{"op": "put", ` + keys + `, "value": "1", "value": "2"}`:      "duplicate",
		`{"op": "put", ` + keys + `, "value": "", "value_base64": ""}`: "not both",
		`{"op": "put", ` + keys + `, "value_base64": "*"}`:             "/operations/1/value_base64",
		`{"op": "put", ` + keys + `, "value": "", "TTL": 5}`:           "unknown member at /operations/1/TTL",
		`{"op": "put", ` + keys + `, "value": "", "ttl": 0}`:           "ttl must be",
		`{"op": "put", ` + keys + `, "value": "", "if_version": ""}`:   "if_version",
		`{"op": "get", ` + keys + `, "if_version": "1"}`:               "condition",
		`{"op": "delete", ` + keys + `, "by": 1}`:                      "only valid for an increment",
		`{"op": "increment", ` + keys + `}`:                            "cannot contain an increment",
		`{"op": "get", "hash_key": "z", "sort_key": ""}`:               "same hash key",
	} {
		require.Contains(t, s.fails(errInvalid, "POST batch", `{"atomic": true, "operations": [`+putAB+`, `+second+`]}`), says)
	}
	for _, body := range []string{"", "{}", "[]", `{"operations": 1}`, `{"operations": [` + putAB, `{"operations": [` + putAB + `]} {}`} {
		s.fails(errInvalid, "POST batch", body)
	}
	s.fails(errTooLarge, "POST batch", `{"operations": [`+strings.Repeat(putAB+",", maxOperations)+putAB+`]}`)
	require.Empty(t, s.keys("records?"))
}

func FuzzParseBatch(f *testing.F) {
	f.Add([]byte(`{"atomic": true, "operations": [` + putAB + `]}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		r := request{Handler: &Handler{now: time.Now}}
		ops, _, err := r.parseBatch(body)
		require.Equal(t, err == nil, len(ops) > 0)
		for _, o := range ops {
			require.NotEmpty(t, o.storedKey())
		}
	})
}

func TestANullOrEmptyMemberDropsNoCondition(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	s.ok("PUT records/a/b", "null")
	for body, at := range map[string]string{
		`{"operations": [{"op": "put", "hash_key": "a", "sort_key": "b", "value": "1", "if_version": null}]}`:     "/operations/0/if_version",
		`{"operations": [` + putAB + `, {"op": "delete", "hash_key": "a", "sort_key": "b", "if_version": null}]}`: "/operations/1/if_version",
		`{"operations": [{"op": "put", "hash_key": "a", "sort_key": "b", "value": "1", "if_version": ""}]}`:       "if_version",
		`{"operations": [{"op": "put", "hash_key": "a", "sort_key": "b", "value": "1", "ttl": null}]}`:            "/operations/0/ttl",
		`{"operations": [{"op": "increment", "hash_key": "a", "sort_key": "c", "by": null}]}`:                     "/operations/0/by",
		`{"operations": [` + putAB + `], "atomic": null}`:                                                         "/atomic",
	} {
		a := s.do("POST batch", body)
		require.Equal(t, http.StatusBadRequest, a.status, body)
		require.Contains(t, a.body, at)
	}
	require.Equal(t, "null", s.ok("GET records/a/b", "").body)
	s.ok("POST batch", `{"operations": [{"op": "put", "hash_key": "null", "sort_key": "b", "value": "null"}]}`)
}

func TestOnlyAGetMayFindNoRecord(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	a := s.do("POST batch", `{"operations": [{"op": "get", "hash_key": "a", "sort_key": "b"},
		{"op": "update", "hash_key": "a", "sort_key": "b", "set": "n = 1"}]}`)
	require.Equal(t, http.StatusMultiStatus, a.status)
	require.Equal(t, 1, decoded[resultsJSON](t, a).Failed)
}

func TestLargeBatchRunsEveryOperation(t *testing.T) {
	s := newSite(t, gatetest.Options{Shards: 4})
	const records = maxOperations / 2
	var ops []string
	for i := range maxOperations {
		ops = append(ops, fmt.Sprintf(`{"op": "increment", "hash_key": "%d", "sort_key": "", "by": %[1]d}`, i%records))
	}
	got := decoded[resultsJSON](t, s.ok("POST batch", `{"operations": [`+strings.Join(ops, ",")+`]}`))
	for i := range maxOperations {
		require.Equal(t, fmt.Sprint(i%records*(1+i/records)), *got.Results[i].Value)
	}
}
