package httpapi

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/test/gatetest"
)

const moveTen = `"operations": [{"op": "increment", "hash_key": "ada", "sort_key": "n", "by": -10}, {"op": "increment", "hash_key": "bob", "sort_key": "n", "by": 10}]`

func TestTransactionRunsItsOperationsInOrder(t *testing.T) {
	s := newSite(t, gatetest.Options{Shards: 4})
	version := s.ok("PUT records/ada/n?ttl=1000", "15").header.Get("ETag")
	got := decoded[committedJSON](t, s.ok("POST transaction", `{"operations": [`+putAB+`,
		{"op": "get", "hash_key": "ada", "sort_key": "n"},
		{"op": "increment", "hash_key": "bob", "sort_key": "n"},
		{"op": "delete", "hash_key": "ada", "sort_key": "n", "if_version": `+version+`},
		{"op": "get", "hash_key": "ada", "sort_key": "n"}]}`))
	require.Equal(t, []int{204, 200, 200, 204, 404}, statuses(resultsJSON{Results: got.Results}))
	require.Equal(t, []string{"15", "1"}, []string{*got.Results[1].Value, *got.Results[2].Value})
	require.Equal(t, version, fmt.Sprintf(`"%d"`, got.Results[1].Version))
	require.InDelta(t, 970, *got.Results[1].TTL, 30)
	require.ElementsMatch(t, []string{"a/b", "bob/n"}, s.keys("records?"))
	require.NotEmpty(t, got.Transaction)
	require.Empty(t, decoded[committedJSON](t, s.ok("POST transaction", `{"operations": [{"op": "get", "hash_key": "a", "sort_key": "b"}]}`)).Transaction)
}

func TestTransactionPointsToWhatFailed(t *testing.T) {
	s := newSite(t, gatetest.Options{Shards: 4})
	s.ok("PUT records/ada/n", "15")
	s.ok("PUT records/eve/n", "15")
	s.ok("PUT records/eve/text", "x")
	failsAt := func(want failure, at, body string) {
		t.Helper()
		a := s.do("POST transaction", body)
		got := decoded[failure](t, a)
		require.Equal(t, []any{want.Status, want.Code, at}, []any{a.status, got.Code, got.At}, body)
	}
	const holds = `{"hash_key": "ada", "sort_key": "n", "exists": true, "value": "15", "at_least": 15, "at_most": 15}`
	for _, test := range []string{
		`"exists": false`, `"version": "0"`, `"value": ""`, `"value_base64": ""`, `"at_least": 16`, `"at_most": 0`, `"exists": true, "at_most": 14`,
	} {
		failsAt(errPrecondition, "/conditions/1", `{"conditions": [`+holds+`, {"hash_key": "eve", "sort_key": "n", `+test+`}], `+moveTen+`}`)
	}
	const comparesText = `{"conditions": [{"hash_key": "eve", "sort_key": "text", "at_least": 0}], ` + moveTen + `}`
	failsAt(errNotANumber, "/conditions/0", comparesText)
	require.Contains(t, s.fails(errNotANumber, "POST transaction", comparesText), "cannot be compared")
	failsAt(errPrecondition, "/operations/1/if_version", `{"operations": [`+putAB+`, {"op": "delete", "hash_key": "eve", "sort_key": "n", "if_version": "0"}]}`)
	failsAt(errNotANumber, "/operations/1", `{"conditions": [`+holds+`], "operations": [`+putAB+`, {"op": "increment", "hash_key": "eve", "sort_key": "text"}]}`)
	require.ElementsMatch(t, []string{"ada/n", "eve/n", "eve/text"}, s.keys("records?"))
	s.ok("POST transaction", `{"conditions": [`+holds+`], `+moveTen+`}`)
	require.Equal(t, "5", s.ok("GET records/ada/n", "").body)
}

func TestTransactionWithAnIDIsDoneOnce(t *testing.T) {
	s := newSite(t, gatetest.Options{Shards: 4})
	for _, repeated := range []bool{false, true} {
		got := decoded[committedJSON](t, s.ok("POST transaction", `{"id": "a b", `+moveTen+`}`))
		require.Equal(t, repeated, got.Repeated)
		require.Equal(t, "10", *got.Results[1].Value)
	}
	require.True(t, decoded[doneJSON](t, s.ok("POST transaction/outcome?id=a+b", "")).Done)
	require.Contains(t, s.fails(errInvalid, "POST transaction", `{"id": "a b", "operations": [`+putAB+`]}`), "different transaction")
	require.False(t, decoded[doneJSON](t, s.ok("POST transaction/outcome?id=late", "")).Done)
	s.fails(errCancelled, "POST transaction", `{"id": "late", `+moveTen+`}`)
	s.fails(errInvalid, "POST transaction/outcome", "")
	s.fails(errMethod, "GET transaction/outcome?id=late", "")
	require.Equal(t, "10", s.ok("GET records/bob/n", "").body)
}

func TestBadTransactionDropsNoCondition(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	const keys = `"hash_key": "a", "sort_key": "b"`
	for member, says := range map[string]string{
		`"conditions": null`:   "/conditions",
		`"conditions": []`:     `"conditions" is empty`,
		`"conditions": {}`:     "/conditions",
		`"conditions": [null]`: "/conditions/0",
		`"conditions": [{}]`:   "/conditions/0",
		`"condition": []`:      "unknown member",
		`"id": null`:           "/id",
		`"id": ""`:             "the id is 0 bytes long",

		`"conditions": [{` + keys + `}]`:                                    "needs exists",
		`"conditions": [{` + keys + `, "exists": false, "version": null}]`:  "/conditions/0/version",
		`"conditions": [{` + keys + `, "exists": false, "version": ""}]`:    "version must be",
		`"conditions": [{` + keys + `, "exists": ""}]`:                      "/conditions/0/exists",
		`"conditions": [{` + keys + `, "at_least": 1.5}]`:                   "/conditions/0/at_least",
		`"conditions": [{` + keys + `, "value": "", "value_base64": ""}]`:   "not both",
		`"conditions": [{"hash_key": "a", "exists": false}]`:                "sort_key",
		`"conditions": [{"hash_key": "", "sort_key": "", "exists": false}]`: "must not be empty",
	} {
		require.Contains(t, s.fails(errInvalid, "POST transaction", `{`+member+`, `+moveTen+`}`), says)
	}
	s.fails(errInvalid, "POST transaction", `{}`)
	for _, header := range []string{"If-Match", "If-None-Match"} {
		s.fails(errInvalid, "POST transaction", `{`+moveTen+`}`, header, "*")
	}
	s.fails(errInvalid, "POST transaction", `{"id": "a", `+moveTen+`}`, "Idempotency-Key", "b")
	var many strings.Builder
	for i := range kv.MaxTransactionKeys {
		_, _ = fmt.Fprintf(&many, `, {"op": "get", "hash_key": "%d", "sort_key": ""}`, i)
	}
	require.Contains(t, s.fails(errTooLarge, "POST transaction", `{"operations": [`+putAB+many.String()+`]}`), "101 hash keys")
	require.Empty(t, s.keys("records?"))
}

func TestErrorsOfTheCoordinator(t *testing.T) {
	writes := &kv.Transaction{ID: "id", Parts: []kv.Part{{Do: []kv.Mutation{{Kind: kv.KindRemove}}}}}
	unknown := asFailure(fromCoordinator(kv.ErrTimeout, writes))
	require.Equal(t, []any{http.StatusGatewayTimeout, "id"}, []any{unknown.Status, unknown.ID})
	require.Equal(t, http.StatusServiceUnavailable, asFailure(fromCoordinator(kv.ErrTimeout, &kv.Transaction{})).Status)
	require.Equal(t, http.StatusServiceUnavailable, asFailure(fromCoordinator(kv.ErrContended, writes)).Status)
}

func FuzzParseTransaction(f *testing.F) {
	f.Add([]byte(`{"id": "x", "conditions": [{"hash_key": "a", "sort_key": "", "exists": true, "version": "1"}], ` + moveTen + `}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		r := request{Handler: &Handler{now: time.Now}}
		if parsed, err := r.parseTransaction(body); err == nil {
			sent, err := kv.DecodeTransaction(parsed.AppendTo(nil))
			require.NoError(t, err)
			require.NoError(t, sent.Check())
		}
	})
}

func TestRememberedFailureSaysSo(t *testing.T) {
	s := newSite(t, gatetest.Options{Shards: 4})
	body := `{"id": "once", "conditions": [{"hash_key": "ada", "sort_key": "n", "exists": true}], ` + moveTen + `}`
	require.NotContains(t, s.fails(errPrecondition, "POST transaction", body), "earlier request")
	s.ok("PUT records/ada/n", "15")
	require.Contains(t, s.fails(errPrecondition, "POST transaction", body), "earlier request")
}
