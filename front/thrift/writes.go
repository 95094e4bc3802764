package thrift

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"github.com/apache/thrift/lib/go/thrift"

	"github.com/arionkv/arion/idl/thrift/dialect"
	"github.com/arionkv/arion/idl/thrift/store"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/gateway"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
)

func (c *call) put(a *store.StorePutArgs) error {
	m, err := c.putOf(&store.Item{SortKey: a.SortKey, Value: a.Value}, a.Options)
	if err != nil {
		return err
	}
	put := &kv.Put{Key: c.storedKey(a.SortKey), Value: m.Value, Expire: m.Expire, TTL: m.TTL}
	return c.write(load.Put, put, a.Options, c.acknowledge, a.SortKey)
}

func (c *call) remove(a *store.StoreRemoveArgs) error {
	if err := checkNoTTL(a.Options); err != nil {
		return err
	}
	return c.write(load.Remove, &kv.Remove{Key: c.storedKey(a.SortKey)}, a.Options, c.acknowledge, a.SortKey)
}

func (c *call) increment(a *store.StoreIncrementArgs) error {
	expire, ttl, err := c.expiryOf(a.Options)
	if err != nil {
		return err
	}
	add := &kv.Add{Key: c.storedKey(a.SortKey), Delta: a.Amount, Expire: expire, TTL: ttl, KeepExpire: ttl == 0}
	return c.write(load.Incr, add, a.Options, func(r *route.Result) error {
		if r.Status != kv.OK {
			return gateway.NotANumber.Because("the value is not a decimal integer, or the sum does not fit in 64 bits")
		}
		c.reply(&store.StoreIncrementResult{Success: &r.Outcome.Sum})
		return nil
	}, a.SortKey)
}

func (c *call) multiPut(a *store.StoreMultiPutArgs) (err error) {
	if err := cmp.Or(checkNotEmpty("hash_key", a.HashKey), checkNotEmpty("items", a.Items)); err != nil {
		return err
	}
	puts := make([]kv.Mutation, len(a.Items))
	for i, item := range a.Items {
		if puts[i], err = c.putOf(item, a.Options); err != nil {
			return err
		}
	}
	return c.write(load.MultiPut, &kv.Mutate{HashKey: a.HashKey, Mutations: puts}, a.Options, c.acknowledge)
}

func (c *call) multiRemove(a *store.StoreMultiRemoveArgs) error {
	err := cmp.Or(checkNotEmpty("hash_key", a.HashKey), checkNotEmpty("sort_keys", a.SortKeys), checkNoTTL(a.Options))
	if err != nil {
		return err
	}
	removals := make([]kv.Mutation, len(a.SortKeys))
	for i, sortKey := range a.SortKeys {
		removals[i] = kv.Mutation{Kind: kv.KindRemove, SortKey: sortKey}
	}
	return c.write(load.MultiRemove, &kv.Mutate{HashKey: a.HashKey, Mutations: removals}, a.Options, c.acknowledge)
}

func (c *call) checkAndSet(a *store.StoreCheckAndSetArgs) error {
	if a.Check == nil || a.Item == nil {
		return gateway.Invalid.Because("the argument 'check' or 'item' is null or missing")
	}
	condition, checkErr := conditionOf(a.Check)
	put, putErr := c.putOf(a.Item, a.Options)
	if err := cmp.Or(checkNotEmpty("hash_key", a.HashKey), checkErr, putErr); err != nil {
		return err
	}
	if condition.Show && c.oldest != nil {
		t, err := c.request.FindTable(c.ctx)
		if err != nil {
			return err
		}
		c.reserveOrAwaitTurn(t.Settings.MaxValueSize)
	}
	w := &kv.Mutate{HashKey: a.HashKey, If: condition, Mutations: []kv.Mutation{put}}
	return c.write(load.CheckAndSet, w, a.Options, func(r *route.Result) error {
		if r.Status == kv.Invalid {
			return gateway.NotANumber.Because("the checked value or the operand is not a decimal integer")
		}
		result := &store.CheckReply{Applied: r.Status == kv.OK}
		if r.Outcome.Shown.Exists {
			result.CheckedValue = present(r.Outcome.Shown.Value)
		}
		c.reply(&store.StoreCheckAndSetResult{Success: result})
		return nil
	}, put.SortKey)
}

var testOfKind = map[store.CheckKind]kv.Test{
	store.CheckKind_MISSING:                kv.IfAbsent,
	store.CheckKind_MISSING_OR_EMPTY:       kv.IfAbsentOrEmpty,
	store.CheckKind_PRESENT:                kv.IfExists,
	store.CheckKind_NOT_EMPTY:              kv.IfNotEmpty,
	store.CheckKind_HAS_PREFIX:             kv.IfHasPrefix,
	store.CheckKind_HAS_SUFFIX:             kv.IfHasSuffix,
	store.CheckKind_HAS_SUBSTRING:          kv.IfContains,
	store.CheckKind_BYTES_LESS:             kv.IfLess,
	store.CheckKind_BYTES_LESS_OR_EQUAL:    kv.IfLessOrEqual,
	store.CheckKind_BYTES_EQUAL:            kv.IfEqual,
	store.CheckKind_BYTES_GREATER_OR_EQUAL: kv.IfGreaterOrEqual,
	store.CheckKind_BYTES_GREATER:          kv.IfGreater,
	store.CheckKind_INT_LESS:               kv.IfIntLess,
	store.CheckKind_INT_LESS_OR_EQUAL:      kv.IfIntLessOrEqual,
	store.CheckKind_INT_EQUAL:              kv.IfIntEqual,
	store.CheckKind_INT_GREATER_OR_EQUAL:   kv.IfIntGreaterOrEqual,
	store.CheckKind_INT_GREATER:            kv.IfIntGreater,
}

func conditionOf(check *store.Check) (kv.Condition, error) {
	test, known := testOfKind[check.Kind]
	var err error
	switch {
	case !known:
		err = gateway.Invalid.Because("the check's kind is missing or unknown: %d", check.Kind)
	case check.Kind > store.CheckKind_NOT_EMPTY:
		err = checkGiven("the check's operand", check.Operand)
	case len(check.Operand) > 0:
		err = gateway.Invalid.Because("a check of kind %v takes no operand", check.Kind)
	}
	condition := kv.Condition{Test: test, SortKey: check.SortKey, Operand: check.Operand, Show: check.GetReturnValue()}
	return condition, cmp.Or(err, checkGiven("the check's sort_key", check.SortKey))
}

func (c *call) putOf(item *store.Item, o *store.WriteOptions) (kv.Mutation, error) {
	expire, ttl, err := c.expiryOf(o)
	put := kv.Mutation{Kind: kv.KindPut, SortKey: item.SortKey, Value: item.Value, Expire: expire, TTL: ttl}
	return put, cmp.Or(checkGiven("sort_key", item.SortKey), checkGiven("value", item.Value), err)
}

// expiryOf converts the TTL in the write options to the Expire and TTL fields of a kv.Put.
func (c *call) expiryOf(o *store.WriteOptions) (expire, ttl uint32, _ error) {
	if o == nil || o.TTLSeconds == nil {
		return 0, 0, nil
	}
	if err := checkRange("ttl_seconds", o.TTLSeconds, gateway.MaxTTL); err != nil {
		return 0, 0, err
	}
	return kv.ExpireAfter(c.session.o.Router.NowMS(), uint64(*o.TTLSeconds)), uint32(*o.TTLSeconds), nil
}

func checkNoTTL(o *store.WriteOptions) error {
	if o != nil && o.TTLSeconds != nil {
		return gateway.Invalid.Because("ttl_seconds is not allowed when removing records")
	}
	return nil
}

func (c *call) storedKey(sortKey []byte) []byte { return key.AppendStored(nil, c.hashKey, sortKey) }

// write executes w and passes the result to the callback. If the call has a request ID, the ID is scoped to the
// record with the given sort key, or to the whole hash key if no sort key is given.
func (c *call) write(
	op load.Op, w kv.Write, o *store.WriteOptions, use func(*route.Result) error, sortKey ...[]byte,
) error {
	kv.UseOwnRules(w)
	var id kv.WriteID
	switch {
	case !hasRequestID(o):
	case *o.RequestID == "" || len(*o.RequestID) > kv.MaxTransactionIDLen:
		return gateway.Invalid.Because("request_id must be 1 to %d bytes long", kv.MaxTransactionIDLen)
	default:
		id = c.writeID(*o.RequestID, sortKey...)
	}
	if repeated := kv.RepeatedKeyBytes(w); !c.Reserve(repeated) { // the hash key is stored with each item
		if err := c.ReserveAnew(c.ctx, int64(repeated)); err != nil {
			return err
		}
	}
	return c.do(operation{op: op, write: w, id: id}, use)
}

func hasRequestID(o *store.WriteOptions) bool { return o != nil && o.RequestID != nil }

// writeID derives a kv.WriteID from a client's request ID. Shards store the result, so the derivation must
// not change between releases. The fingerprint is a hash of the call encoded in the binary protocol,
// regardless of which protocol the client uses.
func (c *call) writeID(requestID string, sortKey ...[]byte) kv.WriteID {
	ctx, hash := context.Background(), sha256.New()
	p := dialect.Dialect{}.Protocol(thrift.NewStreamTransportW(hash))
	// Writing to a hash function cannot fail.
	_ = p.WriteString(ctx, c.Method)
	_ = c.args.Write(ctx, p)
	_ = p.Flush(ctx)
	name := fmt.Sprintf("thrift %x %d%x %s", c.hashKey, len(sortKey), sortKey, requestID)
	return kv.NamedID(name, binary.BigEndian.Uint64(hash.Sum(nil)))
}

// acknowledge replies to a write that has no return value.
func (c *call) acknowledge(r *route.Result) error {
	err := checkAccepted(r)
	if err == nil {
		c.reply(&store.StorePutResult{}) // all void results have the same encoding
	}
	return err
}

func checkAccepted(r *route.Result) error {
	if r.Status == kv.Invalid {
		return gateway.Invalid.Because("the table does not accept this operation")
	}
	return nil
}
