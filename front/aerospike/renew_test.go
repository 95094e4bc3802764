package aerospike

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

func TestRenewal(t *testing.T) {
	r := &kv.Record{WriteTimeMS: (key.EpochUnix + 100) * 1000, Expire: 110, Version: 7}
	require.Zero(t, renewalOf(r, 80, 101))
	require.Equal(t, renewal{10, 7, 0}, renewalOf(r, 80, 102))
	require.Zero(t, renewalOf(r, 100, 100), "nothing would be gained")
	require.Zero(t, renewalOf(r, 0, 109))
	require.Zero(t, renewalOf(r, kv.TTLNever, 109))
}

func TestRenewalYieldsToAWriteInBetween(t *testing.T) {
	s, c := alone(t)
	c.fill(3)
	one, _ := s.detached()
	reads := one.parsed(get("s", 0).with(aerospike.FieldUserKey, "\x03ada"), get("s", 1), get("s", 2))
	for _, read := range reads {
		read.copyTo = new(kv.Record)
		one.runOne(read)
		read.renewal = renewal{1000, read.copyTo.Version, 1}
	}
	c.numbers(batch(add("s", 1, 10), remove("s", 2)))
	one.renew(reads)
	records, _ := c.stream(scan("s"))
	require.Len(t, records, 2)
	for _, r := range records {
		require.Equal(t, number(r) == 0, r.TTL != 0)
		require.Nil(t, r.Fields.Get(aerospike.FieldUserKey), "a read stores no key")
	}
}

// A touch would change the version that the transaction has read, and fail its own commit.
func TestReadInATransactionRenewsNothing(t *testing.T) {
	s, c := alone(t)
	c.fill(1)
	one, _ := s.detached()
	plain := one.parsed(get("s", 0))[0]
	plain.copyTo = new(kv.Record)
	one.runOne(plain)
	reads := one.parsed(get("s", 0).in(aerospike.Txn{ID: 9}))
	reads[0].renewal = renewal{1000, plain.copyTo.Version, 1}

	one.renew(reads)
	require.Zero(t, c.call(get("s", 0)).TTL)
	c.expect(aerospike.OK, add("s", 0, 1), "nor has it left a lock")
}

func TestRenewalKeepsTheGeneration(t *testing.T) {
	s, c := alone(t)
	c.expect(aerospike.OK, add("s", 1, 1).living(100))
	c.expect(aerospike.OK, add("s", 1, 1).living(100))
	worker, _ := s.detached()
	read := worker.parsed(get("s", 1))[0]
	read.copyTo = new(kv.Record)
	worker.runOne(read)
	read.renewal.ttl, read.renewal.version = 5000, read.copyTo.Version
	before := c.call(get("s", 1))
	worker.renew([]*command{read})
	after := c.call(get("s", 1))
	require.Greater(t, after.TTL, before.TTL+4000)
	require.EqualValues(t, 2, after.Generation)
}
