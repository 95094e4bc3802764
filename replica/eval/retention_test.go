package eval

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/record"
)

// The expiries of the tests, in seconds since the epoch.
const (
	testSec    = 1000
	ownExpire  = testSec + 10
	newExpire  = testSec + 20
	defaultTTL = 30
	keyExpire  = testSec + 15

	never     = 0
	byDefault = -1 // the default TTL if there is one, and otherwise never
	noRecord  = -2
)

func evaluatorOn(base *counted, ttl uint32) *Evaluator {
	b := NewBuffer(base, record.StartMS(testSec))
	b.now.DefaultTTL, b.now.KeysExpireMS = ttl, record.LastMS(keyExpire)
	return &Evaluator{Store: b, Rules: RulesOf(&kv.Txn{}, 0), maxValue: 100}
}

func patchOf(t *testing.T, text string, m kv.Mutation) kv.Mutation {
	u, err := expr.ParseUpdate(text)
	require.NoError(t, err)
	m.Kind, m.Value = kv.KindPatch, u.Encoded()
	return m
}

// expiryAfter applies m to the field "s", and returns the field's expiry or noRecord.
func expiryAfter(t *testing.T, e *Evaluator, m kv.Mutation) int {
	m.SortKey = []byte("s")
	v, err := e.Do([]kv.Mutation{m}, new([]kv.Got))
	require.NoError(t, err)
	require.Zero(t, v)
	rec, exists, err := e.Store.Get(m.SortKey)
	require.NoError(t, err)
	if !exists {
		return noRecord
	}
	return int(headerWith(rec.Expiry).Expire)
}

func TestExpiryAfterEveryMutation(t *testing.T) {
	onCreation := kv.Mutation{KeepExpiry: true, Expire: newExpire}
	for _, c := range []struct {
		m    kv.Mutation
		want [3]int // for an absent, a permanent and an expiring record
	}{
		{kv.Mutation{Kind: kv.KindPut}, [3]int{byDefault, byDefault, byDefault}},
		{kv.Mutation{Kind: kv.KindPut, Expire: newExpire}, [3]int{newExpire, newExpire, newExpire}},
		{kv.Mutation{Kind: kv.KindPut, Permanent: true}, [3]int{never, never, never}},
		{kv.Mutation{Kind: kv.KindPut, KeepExpiry: true}, [3]int{byDefault, never, ownExpire}},
		{kv.Mutation{Kind: kv.KindPut, KeepExpiry: true, Expire: newExpire}, [3]int{newExpire, never, ownExpire}},
		{kv.Mutation{Kind: kv.KindPut, KeepExpiry: true, Permanent: true}, [3]int{never, never, ownExpire}},

		{kv.Mutation{Kind: kv.KindAdd}, [3]int{byDefault, never, ownExpire}},
		{kv.Mutation{Kind: kv.KindAdd, Expire: newExpire}, [3]int{newExpire, newExpire, newExpire}},
		{kv.Mutation{Kind: kv.KindAdd, Permanent: true}, [3]int{never, never, never}},
		{kv.Mutation{Kind: kv.KindAdd, KeepExpiry: true, Expire: newExpire}, [3]int{newExpire, never, ownExpire}},
		{kv.Mutation{Kind: kv.KindAdd, KeepExpiry: true, Permanent: true}, [3]int{never, never, ownExpire}},

		{kv.Mutation{Kind: kv.KindExpire}, [3]int{noRecord, byDefault, byDefault}},
		{kv.Mutation{Kind: kv.KindExpire, Expire: newExpire}, [3]int{noRecord, newExpire, newExpire}},
		{kv.Mutation{Kind: kv.KindExpire, Permanent: true}, [3]int{noRecord, never, never}},

		{patchOf(t, "remove a", kv.Mutation{}), [3]int{byDefault, never, ownExpire}},
		{patchOf(t, "remove a", onCreation), [3]int{newExpire, never, ownExpire}},
		{patchOf(t, "remove a", kv.Mutation{KeepExpiry: true, Permanent: true}), [3]int{never, never, ownExpire}},
		{patchOf(t, "remove $expires", onCreation), [3]int{noRecord, never, never}},
		{patchOf(t, "remove a, $expires", onCreation), [3]int{never, never, never}},
		{patchOf(t, "$expires = now() + 5s remove a", onCreation), [3]int{testSec + 5, testSec + 5, testSec + 5}},
		{patchOf(t, "$expires += 10s remove a", kv.Mutation{}), [3]int{byDefault, never, newExpire}},
		{patchOf(t, "$expires = now() remove a", kv.Mutation{}), [3]int{noRecord, noRecord, noRecord}},
	} {
		for state, want := range c.want {
			for ttl, expire := range map[uint32]int{0: never, defaultTTL: testSec + defaultTTL} {
				base := new(counted)
				if state > 0 {
					own := object.Expiry{OwnMS: record.LastMS(uint32(state-1) * ownExpire)}
					base.Add([]byte("s"), object.Record{Value: []byte("1"), Expiry: own})
				}
				if want != byDefault {
					expire = want
				}
				got := expiryAfter(t, evaluatorOn(base, ttl), c.m)
				require.Equal(t, expire, got, "%+v in state %d with the default TTL %d", c.m, state, ttl)
			}
		}
	}
}

func TestFieldKeepsTheExpiryOfItsKey(t *testing.T) {
	for _, m := range []kv.Mutation{
		{Kind: kv.KindPut, Permanent: true}, {Kind: kv.KindExpire, Permanent: true},
		patchOf(t, "remove $expires", kv.Mutation{}), patchOf(t, "$expires = now() + 1h", kv.Mutation{}),
	} {
		base := new(counted)
		both := object.Expiry{OwnMS: record.LastMS(ownExpire), KeyMS: record.LastMS(keyExpire)}
		base.Add([]byte("s"), object.Record{Expiry: both})
		require.Equal(t, keyExpire, expiryAfter(t, evaluatorOn(base, defaultTTL), m), "%+v", m)
	}
}

func TestAnUnchangedExpiryIsLeftAlone(t *testing.T) {
	ofKey := object.Expiry{KeyMS: record.LastMS(keyExpire)}
	later := object.Expiry{OwnMS: record.LastMS(newExpire), KeyMS: ofKey.KeyMS}
	sooner := object.Expiry{OwnMS: record.LastMS(ownExpire), KeyMS: ofKey.KeyMS}
	const recipe, level = "$expires = min($expires, now() + 7d)", int32(release.UnchangedExpiry)
	for _, c := range []struct {
		update       string
		level        int32
		before, want object.Expiry
	}{
		{recipe, level, ofKey, ofKey},
		{recipe, level, later, later},
		{"$expires += 0s", level, ofKey, ofKey},
		{"$expires = min($expires, now() + 10s)", level, ofKey, sooner},
		{recipe, level - 1, ofKey, object.Expiry{OwnMS: ofKey.KeyMS, KeyMS: ofKey.KeyMS}},
	} {
		base := new(counted)
		base.Add([]byte("s"), object.Record{Expiry: c.before})
		e := evaluatorOn(base, defaultTTL)
		e.Rules = RulesOf(&kv.Txn{}, c.level)
		expiryAfter(t, e, patchOf(t, c.update, kv.Mutation{}))
		rec, _, err := e.Store.Get([]byte("s"))
		require.NoError(t, err)
		require.Equal(t, c.want, rec.Expiry, "%+v", c)
	}
}

func TestConditionReadsTheExpiry(t *testing.T) {
	base := new(counted)
	base.Add([]byte("s"), object.Record{Expiry: object.Expiry{KeyMS: record.StartMS(keyExpire) - 500}})
	for text, want := range map[string]kv.Status{
		`$expires = "2016-01-01T00:16:55Z"`: kv.OK, `$expires is null`: kv.Unmet,
	} {
		f, err := expr.ParseFilter(text)
		require.NoError(t, err)
		v, err := evaluatorOn(base, 0).Test([]kv.Condition{{Test: kv.IfMatch, SortKey: []byte("s"), Operand: f.Encoded()}})
		require.NoError(t, err)
		require.Equal(t, want, v.Status, text)
	}
}
