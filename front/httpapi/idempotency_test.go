package httpapi

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/gatetest"
)

func TestAKeyFitsOneRequest(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	const add = `{"op": "increment", "hash_key": "h", "sort_key": "n"}`
	once, twice := `{"operations": [`+add+`]}`, `{"operations": [`+add+`, `+add+`]}`
	for _, body := range []string{once, once, twice} {
		s.do("POST batch", body, idempotencyHeader, "a")
		s.do("POST transaction", body, idempotencyHeader, "b")
	}
	s.fails(errKeyReused, "POST transaction", twice, idempotencyHeader, "b")
	require.Equal(t, "2", s.do("GET records/h/n", "").body)
}

func TestAKeyOfASingleWriteBelongsToItsRecord(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	for range 2 {
		s.ok("PUT records/o7/state", "open", idempotencyHeader, "order-7")
		s.ok("DELETE records/o7?sort_key_prefix=a", "", idempotencyHeader, "order-7")
		s.ok("DELETE records/o7?sort_key_prefix=b", "", idempotencyHeader, "order-7")
		require.Equal(t, "1\n", s.ok("POST records/o7/total/increment", "", idempotencyHeader, "order-7").body)
	}
	s.fails(errKeyReused, "PUT records/o7/state", "paid", idempotencyHeader, "order-7")
}

func TestWriteIDsCountOnce(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	now := decoded[identityJSON](t, s.ok("GET identity", ""))
	id := func(sequence int, sentMS uint64) string {
		return fmt.Sprintf("?table_id=%d&write_id=7.%d.%d.600", now.TableID, sequence, sentMS)
	}
	const add = `{"op": "increment", "hash_key": "h", "sort_key": "n"}`
	for _, retry := range []string{"", "", "&retry"} { // a proxy repeats a request unchanged
		require.Equal(t, "1\n", s.ok("POST records/h/n/increment"+id(1, now.TimeMS)+retry, "").body)
		s.ok("POST batch"+id(2, now.TimeMS)+retry, `{"operations": [`+add+`, `+add+`]}`)
	}
	for _, sentMS := range []uint64{now.TimeMS - 700_000, now.TimeMS + 600_000} {
		s.fails(errUntimely, "POST records/h/n/increment"+id(4, sentMS), "")
	}
	s.fails(errKeyReused, "POST records/h/n/update"+id(1, now.TimeMS)+"&retry&return&set=a=1", "")
	for _, bad := range []string{"write_id=1.1.1.1", "table_id=1&retry", "table_id=1&write_id=1.1.1.601", "table_id="} {
		s.fails(errInvalid, "POST records/h/n/increment?"+bad, "")
	}
	require.Equal(t, "3", s.ok("GET records/h/n", "").body)
}

func TestATableIDKeepsRequestsFromAnotherTable(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	for _, line := range []string{"GET records/a/b", "PUT records/a/b", "GET records", "GET count"} {
		s.fails(errTableReplaced, line+"?table_id=9", "")
	}
	for _, line := range []string{"POST batch", "POST transaction"} {
		s.fails(errTableReplaced, line+"?table_id=9", `{"operations": [`+putAB+`]}`)
	}
	require.Empty(t, s.keys("records?table_id=1"))
}

func TestARepeatedRequestUndoesNoLaterWrite(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	now := decoded[identityJSON](t, s.ok("GET identity", ""))
	sentMS := now.TimeMS - 20_000 // the proxy has waited for a silent server
	for i, line := range []string{"PUT records/h/s?", "DELETE records/h/s?", "DELETE records/h?all=true&"} {
		line += fmt.Sprintf("table_id=%d&write_id=7.%d.%d.600", now.TableID, i, sentMS+uint64(i))
		s.ok(line, "")
		s.ok("PUT records/h/s", "later")
		s.ok(line, "")
		require.Equal(t, "later", s.ok("GET records/h/s", "").body, line)
	}
}
