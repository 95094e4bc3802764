package thrift

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/thrift/store"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gateway"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/thrifttest"
)

func TestEveryMethodIsServed(t *testing.T) {
	declared := slices.Sorted(maps.Keys(store.NewStoreProcessor(nil).ProcessorMap()))
	require.Equal(t, declared, slices.Sorted(maps.Keys(methods)))
	s := newSite(t, gatetest.Options{Peers: gatetest.NewLinks(t)})
	tried := thrifttest.TryAll(t.Context(), s.client(""), "none", scanner{parts: 1}.encode("none"))
	require.Len(t, tried, len(declared)-1)
	for _, err := range tried {
		s.fails(store.ErrorCode_NO_TABLE, err)
	}
}

func TestOneRecord(t *testing.T) {
	c, ctx := newSite(t, gatetest.Options{Shards: 2}).client(""), t.Context()
	for _, hashKey := range [][]byte{h, {}} {
		require.NoError(t, c.Put(ctx, table, hashKey, k, nil, nil))
		require.Equal(t, &store.GetReply{Found: true, Value: []byte{}}, must(c.Get(ctx, table, hashKey, k)))
		require.Equal(t, &store.TtlReply{Found: true}, must(c.TTL(ctx, table, hashKey, k)))
		require.NoError(t, c.Put(ctx, table, hashKey, k, []byte("010"), &store.WriteOptions{TTLSeconds: new(int64(9000))}))
		require.EqualValues(t, 7, must(c.Increment(ctx, table, hashKey, k, -3, nil)), "numbers are decimal")
		require.InDelta(t, 8500, must(c.TTL(ctx, table, hashKey, k)).GetTTLSeconds(), 500)
		require.True(t, must(c.Exists(ctx, table, hashKey, k)))
		require.NoError(t, c.Remove(ctx, table, hashKey, k, nil))
		require.False(t, must(c.Exists(ctx, table, hashKey, k)))
		require.Equal(t, &store.GetReply{}, must(c.Get(ctx, table, hashKey, k)))
	}
}

func TestChecks(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	c, ctx := s.client(""), t.Context()
	item := &store.Item{SortKey: []byte("other"), Value: k}
	holdsFor := map[string]string{}
	for _, value := range []string{"missing", "", "3", "20", "120", "201"} {
		if value != "missing" {
			require.NoError(t, c.Put(ctx, table, h, k, []byte(value), nil))
		}
		for kind := range testOfKind {
			check := &store.Check{SortKey: k, Kind: kind, ReturnValue: new(true)}
			if kind > store.CheckKind_NOT_EMPTY {
				check.Operand = []byte("20")
			}
			reply, err := c.CheckAndSet(ctx, table, h, check, item, nil)
			if value == "" && kind >= store.CheckKind_INT_LESS {
				s.fails(store.ErrorCode_NOT_A_NUMBER, err)
				continue
			}
			require.NoError(t, err)
			require.Equal(t, must(c.Get(ctx, table, h, k)).Value, reply.CheckedValue)
			if reply.Applied {
				holdsFor[kind.String()] += "(" + value + ")"
			}
		}
	}
	require.Equal(t, map[string]string{
		"MISSING": "(missing)", "MISSING_OR_EMPTY": "(missing)()",
		"PRESENT": "()(3)(20)(120)(201)", "NOT_EMPTY": "(3)(20)(120)(201)",
		"HAS_PREFIX": "(20)(201)", "HAS_SUFFIX": "(20)(120)", "HAS_SUBSTRING": "(20)(120)(201)",
		"BYTES_LESS": "()(120)", "BYTES_LESS_OR_EQUAL": "()(20)(120)", "BYTES_EQUAL": "(20)",
		"BYTES_GREATER_OR_EQUAL": "(3)(20)(201)", "BYTES_GREATER": "(3)(201)",
		"INT_LESS": "(3)", "INT_LESS_OR_EQUAL": "(3)(20)", "INT_EQUAL": "(20)",
		"INT_GREATER_OR_EQUAL": "(20)(120)(201)", "INT_GREATER": "(120)(201)",
	}, holdsFor)
}

func TestRanges(t *testing.T) {
	c, ctx := newSite(t, gatetest.Options{Shards: 2}).client(""), t.Context()
	var items []*store.Item
	for sortKey := range bytes.FieldsSeq([]byte("a ab abc b bb cb")) {
		items = append(items, &store.Item{SortKey: sortKey, Value: k})
	}
	items = append(items, &store.Item{SortKey: []byte("a"), Value: h})
	require.NoError(t, c.MultiPut(ctx, table, h, items, nil))
	require.Equal(t, h, must(c.Get(ctx, table, h, []byte("a"))).Value, "the later item wins")
	require.EqualValues(t, 6, must(c.CountSortKeys(ctx, table, h)))
	scanners := []string{must(c.GetScanner(ctx, table, h)), must(c.GetUnorderedScanners(ctx, table, 1))[0]}
	a, b := []byte("a"), []byte("b")
	for want, selection := range map[string]store.Range{
		"a ab abc b|bb cb": {Limit: new(int32(4)), KeysOnly: new(true)},
		"ab abc":           {Start: []byte("ab"), Stop: b},
		"ab":               {Prefix: a, Suffix: b},
		"abc|cb":           {Substring: []byte("c"), MaxBytes: new(int32(1))},
		"":                 {Start: b, Stop: a},
	} {
		for _, scanner := range scanners {
			var pages []string
			for more := true; more; more = selection.Cursor != nil {
				page := must(c.Scan(ctx, table, scanner, &selection))
				if len(page.Records) > 0 {
					pages = append(pages, sortKeysOf(page.Records))
					require.Equal(t, selection.GetKeysOnly(), page.Records[0].Value == nil)
				}
				selection.Cursor = page.Cursor
			}
			require.Equal(t, want, strings.Join(pages, "|"))
		}
	}
	page := must(c.MultiGetRange(ctx, table, h, &store.Range{Stop: b, Reverse: new(true)}))
	require.Equal(t, "abc ab a", sortKeysOf(page.Records))
}

func TestACutMultiGetNamesTheRest(t *testing.T) {
	c, ctx := newSite(t, gatetest.Options{}).client(""), t.Context()
	left := bytes.Fields([]byte("b none a b none b b a none"))
	for _, sortKey := range []string{"a", "b"} {
		require.NoError(t, c.Put(ctx, table, h, []byte(sortKey), make([]byte, 1<<20), nil))
	}
	var records []*store.StoredRecord
	for len(left) > 0 {
		reply := must(c.MultiGet(ctx, table, h, left))
		require.LessOrEqual(t, len(reply.Records), 4)
		records, left = append(records, reply.Records...), reply.RemainingSortKeys
	}
	require.Equal(t, "b a b b b a", sortKeysOf(records))
}

func TestBadArgumentsAreNamed(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	c, ctx := s.client(""), t.Context()
	whole := must(c.GetUnorderedScanners(ctx, table, 1))[0]
	scan := func(r store.Range) error { return thrifttest.Err(c.Scan(ctx, table, whole, &r)) }
	check := func(kind store.CheckKind, operand []byte) error {
		return thrifttest.Err(c.CheckAndSet(ctx, table, h, &store.Check{Kind: kind, Operand: operand}, &store.Item{}, nil))
	}
	for cause, err := range map[string]error{
		"table name":                 c.Put(ctx, "", h, k, k, nil),
		"hash key has":               c.Put(ctx, table, make([]byte, 1<<16), k, k, nil),
		"ttl_seconds must":           c.Put(ctx, table, h, k, k, &store.WriteOptions{TTLSeconds: new(int64(0))}),
		"request_id":                 c.Put(ctx, table, h, k, k, &store.WriteOptions{RequestID: new("")}),
		"ttl_seconds is not allowed": c.Remove(ctx, table, h, k, &store.WriteOptions{TTLSeconds: new(int64(1))}),
		"sort_keys":                  c.MultiRemove(ctx, table, h, nil, nil),
		"sort_key is null":           c.MultiPut(ctx, table, h, []*store.Item{{}, nil}, nil),
		"hash_key":                   thrifttest.Err(c.MultiGetRange(ctx, table, nil, nil)),
		"count":                      thrifttest.Err(c.GetUnorderedScanners(ctx, table, 0)),
		"scanner":                    thrifttest.Err(c.Scan(ctx, table, "", nil)),
		"another table":              thrifttest.Err(c.Scan(ctx, "other", whole, nil)),
		"limit":                      scan(store.Range{Limit: new(int32(0))}),
		"max_bytes":                  scan(store.Range{MaxBytes: new(int32(-1))}),
		"stop":                       scan(store.Range{Stop: []byte{}}),
		"reverse":                    scan(store.Range{Reverse: new(true)}),
		"substring":                  scan(store.Range{Suffix: k, Substring: k}),
		"cursor":                     scan(store.Range{Cursor: &whole}),
		"kind":                       check(99, nil),
		"operand is null":            check(store.CheckKind_HAS_PREFIX, nil),
		"no operand":                 check(store.CheckKind_PRESENT, k),
		"token":                      c.Login(ctx, nil),
	} {
		require.ErrorContains(t, err, cause)
		s.fails(store.ErrorCode_INVALID_ARGUMENT, err)
	}
	require.Zero(t, must(c.CountSortKeys(ctx, table, h)))
}

func TestARequestIDCountsOnce(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	ctx, once := t.Context(), &store.WriteOptions{RequestID: new("id")}
	missing := &store.Check{SortKey: h, Kind: store.CheckKind_MISSING}
	for _, d := range thrifttest.Dialects {
		c := thrifttest.Open(t, s.dial(""), d)
		require.EqualValues(t, 5, must(c.Increment(ctx, table, h, k, 5, once)))
		require.True(t, must(c.CheckAndSet(ctx, table, h, missing, &store.Item{SortKey: h}, once)).Applied)
		s.fails(store.ErrorCode_REQUEST_ID_REUSED, thrifttest.Err(c.Increment(ctx, table, h, k, 6, once)))
		s.fails(store.ErrorCode_REQUEST_ID_REUSED, c.Remove(ctx, table, h, k, once))
	}
}

// Servers of different releases must agree on these.
func TestIDsAndScannersArePinned(t *testing.T) {
	c := &call{hashKey: h}
	c.Method, c.args = "put", putting(h, k, k).args
	id := c.writeID("id", k)
	require.Equal(t, "03df0d6f6987d2439a0ff0c86b633537fa81de94388154a925", fmt.Sprintf("%x", id.AppendTo(nil)))
	require.Equal(t, "EAAABAcBAmj7PX7z", scanner{tableID: 7, part: 1, parts: 2, hashKey: h}.encode("temp"))
}

func TestErrorsSayWhetherAWriteMayBeApplied(t *testing.T) {
	for cause, want := range map[error]string{
		kv.ErrTimeout: "OUTCOME_UNKNOWN true", kv.ErrResultsLost: "RESULT_LOST true",
		kv.ErrBusy: "UNAVAILABLE false", kv.ErrNoSpace: "NO_SPACE false", kv.ErrDenied: "DENIED_BY_TABLE false",
	} {
		failure := resultOf(gateway.FromGate(cause), writesKey).(*store.StorePutResult).Failure
		require.Equal(t, want, fmt.Sprint(failure.Code, failure.MaybeApplied))
	}
}

func TestRightsQuotasAndTheAuditLogApply(t *testing.T) {
	s := newSite(t, gatetest.Options{Rules: gatetest.Users, Envs: map[string]string{setting.AuditName: "all"}})
	ada, ctx := s.client("ada"), t.Context()
	require.NoError(t, ada.Put(ctx, table, []byte("apple"), nil, k, nil))
	s.fails(store.ErrorCode_FORBIDDEN, ada.Put(ctx, table, []byte("pear"), nil, k, nil))
	require.Equal(t, []string{"ada put apple: done", "ada put pear: not allowed"}, s.AuditLines())
	fay := s.client("fay")
	s.Await("the quota", func() bool {
		return thrifttest.CodeOf(t, fay.Put(ctx, table, h, k, make([]byte, 1000), nil)) == store.ErrorCode_THROTTLED
	})
	s.fails(store.ErrorCode_UNAUTHENTICATED, s.client("").Put(ctx, table, h, k, make([]byte, 1<<20), nil))
	s.fails(store.ErrorCode_FORBIDDEN, s.client("").Login(ctx, &store.Credentials{Token: new("without TLS")}))
}
