package httpapi

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/gatetest"
)

func TestDocumentsTravelAsJSON(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	const keys, stored = `"hash_key": "h", "sort_key": "s"`, `{"id":12345678901234567890,"a":[null,1.10],"b":null}`
	s.ok("PUT records/h/text", "no JSON")
	for _, route := range []string{"batch", "transaction"} {
		got := decoded[resultsJSON](t, s.ok("POST "+route+"?documents", `{"operations": [
			{"op": "put", `+keys+`, "document": {"id": 12345678901234567890, "a": [null, 1.10]}},
			{"op": "update", `+keys+`, "set": "b = ?", "args": [null], "return": true},
			{"op": "get", "hash_key": "h", "sort_key": "text"}]}`))
		require.Equal(t, stored, string(got.Results[1].Document))
		require.Equal(t, "no JSON", *got.Results[2].Value)
		require.Equal(t, stored, s.ok("GET records/h/s", "").body)
		for _, value := range []string{`"value": {}`, `"value": "", "document": 1`, `"document": null`} {
			message := s.fails(errInvalid, "POST "+route, `{"operations": [{"op": "put", `+keys+`, `+value+`}]}`)
			require.Contains(t, message, "document")
		}
	}
	failed := decoded[failure](t, s.do("POST transaction", `{"operations": [
		{"op": "update", `+keys+`, "set": "c = 1", "return": true}, {"op": "update", `+keys+`, "set": "a += 1"}]}`))
	require.Equal(t, "/operations/1", failed.At)
}

func TestUpdateInABody(t *testing.T) {
	s := newSite(t, gatetest.Options{Rules: gatetest.Users}).as("ada")
	long := `"` + strings.Repeat("я", 40_000) + `"`
	s.fails(errNoRecord, "POST records/a/s/update", `{"set": "n += 1"}`)
	s.fails(errPrecondition, "POST records/a/s/update", `{"set": "n += 1", "create": true, "if": "n = 1"}`)
	a := s.ok("POST record/update?return", `{"hash_key_base64": "YQ==", "sort_key": "s", "create": true,
		"set": "text = ?", "args": [`+long+`]}`)
	require.JSONEq(t, `{"text":`+long+`}`, a.body)
	s.as("dan").fails(errForbidden, "POST records/a/s/update", `{"set": "n += 1", "create": true, "return": true}`)
	for member, says := range map[string]string{
		`"if": null`: "null", `"if": ""`: "expression", `"if": 1`: "a string", `"create": "true"`: "true or false",
		`"sort_key": "t"`: "twice", `"set": "n = 2"`: "duplicate", `"where": "n = 1"`: "unknown member",
	} {
		require.Contains(t, s.fails(errInvalid, "POST records/a/s/update", `{"set": "n = 1", `+member+`}`), says)
	}
	s.ok("DELETE records/a/s", "", "If-Match", a.header.Get("ETag"))
}

func TestIncrementIsDecimal(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	for _, query := range []string{"", "?decimal", "?decimal=true"} {
		s.ok("PUT records/h/n", "0120")
		require.Equal(t, "121\n", s.ok("POST records/h/n/increment"+query, "").body)
	}
	s.ok("PUT records/h/n", "0120")
	const batch = `{"operations": [{"op": "increment", "hash_key": "h", "sort_key": "n"%s}]}`
	require.Contains(t, s.do("POST records/h/n/increment?decimal=false", "").body, "always decimal")
	require.Contains(t, s.do("POST batch", fmt.Sprintf(batch, `, "decimal": false`)).body, "always decimal")
	require.Contains(t, s.ok("POST batch", fmt.Sprintf(batch, "")).body, `"value":"121"`)
}
