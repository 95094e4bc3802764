package httpapi

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/gatetest"
)

// escapedText grows as JSON, and has characters that straddle the ends of pieces.
var escapedText = strings.Repeat("\x00<\"€😀a", streamedBytes/10)

const getOfAB = `{"op": "get", "hash_key": "a", "sort_key": "b"}`

type pieceRecorder struct {
	*httptest.ResponseRecorder
	largest int
}

func (r *pieceRecorder) Write(b []byte) (int, error) {
	r.largest = max(r.largest, len(b))
	return r.ResponseRecorder.Write(b)
}

func TestLargeListsAreSentInPieces(t *testing.T) {
	list := changesJSON{Changes: make([]changeJSON, 4), Cursor: "c", Fenced: true}
	list.Changes[0].Value, list.Changes[0].OldValue = &escapedText, new("")
	list.Changes[1].OldValue = &escapedText
	list.Changes[2].Document = []byte(`{"a": []}`)
	want, err := json.Marshal(list)
	require.NoError(t, err)
	w := &pieceRecorder{ResponseRecorder: httptest.NewRecorder()}
	writeList(w, http.StatusMultiStatus, &list, &list.Changes)
	require.Equal(t, http.StatusMultiStatus, w.Code)
	require.JSONEq(t, string(want), w.Body.String())
	require.LessOrEqual(t, w.largest, answerReserve)
}

func TestLongTextsArriveWhole(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	s.ok("PUT records/a/b", escapedText)
	require.Equal(t, escapedText, *decoded[page](t, s.ok("GET records/a", "")).Records[0].Value)
	for _, request := range []string{"POST batch", "POST transaction"} {
		a := s.ok(request, `{"operations": [`+getOfAB+`]}`)
		require.Empty(t, a.header.Get("Content-Length"))
		require.Equal(t, escapedText, *decoded[resultsJSON](t, a).Results[0].Value)
	}
}

func TestBatchesPayForWhatTheyReturn(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	s.ok("PUT records/a/b", `{"n":0,"text":"`+strings.Repeat("x", 400<<10)+`"}`)
	require.True(t, s.handler.memory.TryAcquire(s.handler.maxBytes-1<<20))
	operations := func(op string) string { return `"operations": [` + strings.Repeat(op+",", 4) + op + `]}` }
	s.fails(errUnavailable, "POST batch", `{"atomic": true, `+operations(getOfAB))

	const update = `{"op": "update", "hash_key": "a", "sort_key": "b", "set": "n += 1", "return": true}`
	got := decoded[resultsJSON](t, s.do("POST batch", "{"+operations(update)))
	require.Equal(t, []int{200, 200, 200, 503, 503}, statuses(got))
	require.Equal(t, `{"n":3,`, s.ok("GET records/a/b", "").body[:7])
}

func TestEveryContentEncodingCounts(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	s.fails(errEncoding, "PUT records/a/b", "x", "Content-Encoding", "identity", "Content-Encoding", "gzip")
}
