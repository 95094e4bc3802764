package httpapi

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/host"
)

func TestChangesByFilterAreBatched(t *testing.T) {
	const records = 100
	s := numbered(t, records, "")
	entries := func() (n uint64) {
		s.Host.Each(func(_, _ int32, r *host.Replica) { n += r.AppliedIndex() })
		return n
	}
	const raise = `{"where": "n >= 0", "set": "n += 1000"}`
	all := tallyJSON{Matched: records, Changed: records, Index: "by_n"}
	before := entries()
	require.Equal(t, all, decoded[tallyJSON](t, s.ok("POST query/update", raise)))
	require.Less(t, entries()-before, uint64(records/3))

	// A throttle makes a request write each record separately, which must find the receipts of the batches.
	for _, throttle := range []string{"", "", "100000*reject*0"} {
		before = entries()
		s.Set("replica.write_throttling", throttle)
		require.Equal(t, all, decoded[tallyJSON](t, s.ok("POST query/update", raise, idempotencyHeader, "k")))
		require.True(t, throttle != "" || entries()-before < records/3)
	}
	s.Set("replica.write_throttling", "")
	s.fails(errKeyReused, "POST query/update", `{"where": "n >= 0", "set": "n += 1"}`, idempotencyHeader, "k")
	require.Contains(t, s.ok("GET records/h5/s", "").body, `"n":2005`)

	a := s.do("POST query/update", `{"where": "n = 2000", "set": "text += 1"}`)
	require.Equal(t, http.StatusMultiStatus, a.status)
	require.Contains(t, decoded[tallyJSON](t, a).Error, `"h0"`)

	s.Set("replica.write_throttling", "100000*reject*0")
	require.Equal(t, all, decoded[tallyJSON](t, s.ok("POST query/delete", `{"where": "n >= 0"}`)))
}
