package aerospike

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/bins/txn"
)

func (m request) withDetails(level aerospike.DetailLevel) request {
	m.RaiseDetailLevel(level)
	return m
}

func detailsOf(m aerospike.Message) []byte { return m.Fields.Get(aerospike.FieldErrorDetails) }

func TestFailuresHaveDetailsOnlyOnRequest(t *testing.T) {
	malformed := aerospike.Details{Message: "the expression is not valid", InExpression: true}
	_, c := alone(t)
	c.expect(aerospike.OK, add("s", 1, 5))
	filteredOut := aerospike.Details{Message: resultMessages[row.FilteredOut]}
	for _, tc := range []struct {
		name    string
		request request
		want    aerospike.Details
	}{
		{"success", get("s", 1), aerospike.Details{}},
		{"missing record", get("s", 2), aerospike.Details{}},
		{"read that is filtered out", get("s", 1).below(1), filteredOut},
		{"write that is filtered out", add("s", 1, 1).below(1), filteredOut},
		{"time to live", add("s", 1, 1).living(maxTTL + 1), invalidTTL},
		{"filter of a key", get("s", 1).with(aerospike.FieldFilter, "\x93"), malformed},
		{"filter of a batch", batch(get("s", 1)).with(aerospike.FieldFilter, "\x93"), malformed},
		{"filter of a scan", scan("s").with(aerospike.FieldFilter, "\x93"), malformed},
		{"filter of a job", inSet("s").adding(1).with(aerospike.FieldFilter, "\x93").asJob(1), malformed},
	} {
		for level := range aerospike.DetailTrace + 1 {
			answer := c.call(tc.request.withDetails(level))
			require.Equal(t, tc.want.Encode(level), detailsOf(answer), "%s at level %d", tc.name, level)
		}
	}
}

func TestBlockedWriteReportsWhetherItIsInATransaction(t *testing.T) {
	_, c := alone(t)
	c.lock(1)
	other := c.lock(2)
	for subcode, write := range map[uint8]request{1: add("s", 1, 1), 2: add("s", 1, 1).in(other)} {
		want := aerospike.Details{Subcode: subcode, Message: resultMessages[txn.Blocked]}
		require.Equal(t, want.Encode(aerospike.DetailMessage), detailsOf(c.call(write.withDetails(aerospike.DetailMessage))))
	}
}

func TestEachRowOfABatchHasItsOwnDetails(t *testing.T) {
	_, c := alone(t)
	c.expect(aerospike.OK, add("s", 1, 5))
	rows := batch(add("s", 2, 1).living(maxTTL+1), get("s", 1), get("s", 1).below(1))

	answers, _ := c.stream(rows.withDetails(aerospike.DetailMessage))
	require.Equal(t, invalidTTL.Encode(aerospike.DetailMessage), detailsOf(answers[0]))
	require.Nil(t, detailsOf(answers[1]))
	require.Contains(t, string(detailsOf(answers[2])), "does not match the filter")

	answers, _ = c.stream(rows)
	require.Nil(t, detailsOf(answers[0]), "the level of an earlier request must not stay")
}

func TestFailedOperationsHaveTheirSubcode(t *testing.T) {
	_, c := alone(t)
	c.expect(aerospike.OK, add("s", 0, 0).op(bins.OpWrite, bins.ParticleList, "l", "\x91\x01"))
	want := aerospike.Details{Subcode: bins.SubIndex, Message: "the index is out of bounds"}
	const getNinth, removeNinth = "\x93\x13\x07\x09", "\x93\x20\x00\x09"
	for _, m := range []request{
		about("s", 0).flags(aerospike.Info1Read, 0, 0, 0).op(bins.OpCDTRead, bins.ParticleBytes, "l", getNinth),
		add("s", 0, 0).op(bins.OpCDTModify, bins.ParticleBytes, "l", removeNinth),
	} {
		m.RaiseDetailLevel(aerospike.DetailMessage)
		require.Equal(t, want.Encode(aerospike.DetailMessage), c.call(m).Fields.Get(aerospike.FieldErrorDetails))
	}
}
