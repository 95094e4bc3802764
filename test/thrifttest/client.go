// Package thrifttest connects the generated Go client of idl/thrift/store.thrift for tests. Its own tests run generated
// clients against the real program.
package thrifttest

import (
	"context"
	"errors"
	"net"
	"testing"

	"github.com/apache/thrift/lib/go/thrift"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/thrift/dialect"
	"github.com/arionkv/arion/idl/thrift/store"
)

// Dialects are the pairs of transport and protocol.
var Dialects = []dialect.Dialect{{}, {Compact: true}, {Framed: true}, {Framed: true, Compact: true}}

// Protocol returns Apache's protocol on a stream. It sends frames of any size.
func Protocol(stream thrift.TTransport, d dialect.Dialect) thrift.TProtocol {
	config := &thrift.TConfiguration{MaxFrameSize: thrift.DEFAULT_MAX_MESSAGE_SIZE}
	if d.Framed {
		stream = thrift.NewTFramedTransportConf(stream, config)
	}
	if d.Compact {
		return thrift.NewTCompactProtocolConf(stream, config)
	}
	return thrift.NewTBinaryProtocolConf(stream, config)
}

// Open returns a client on a connection, which the test's end closes.
func Open(t testing.TB, conn net.Conn, d dialect.Dialect) *store.StoreClient {
	t.Cleanup(func() { _ = conn.Close() })
	p := Protocol(thrift.NewStreamTransportRW(conn), d)
	return store.NewStoreClient(thrift.NewTStandardClient(p, p))
}

// CodeOf returns the code of a declared error, or 0 for no error. Any other error fails the test.
func CodeOf(t testing.TB, err error) store.ErrorCode {
	t.Helper()
	if failure, ok := errors.AsType[*store.StoreError](err); ok {
		return failure.Code
	}
	require.NoError(t, err)
	return 0
}

// Err returns the error of a call that also has a result.
func Err[T any](_ T, err error) error { return err }

// TryAll makes each call except login once, on the hash key "a", and returns the errors by the methods' names.
func TryAll(ctx context.Context, c *store.StoreClient, table, scanner string) map[string]error {
	k := []byte("a")
	item, check := &store.Item{SortKey: k, Value: k}, &store.Check{SortKey: k, Kind: store.CheckKind_PRESENT}
	return map[string]error{
		"get":                    Err(c.Get(ctx, table, k, k)),
		"exists":                 Err(c.Exists(ctx, table, k, k)),
		"ttl":                    Err(c.TTL(ctx, table, k, k)),
		"put":                    c.Put(ctx, table, k, k, k, nil),
		"remove":                 c.Remove(ctx, table, k, k, nil),
		"increment":              Err(c.Increment(ctx, table, k, []byte("counter"), 1, nil)),
		"check_and_set":          Err(c.CheckAndSet(ctx, table, k, check, item, nil)),
		"multi_put":              c.MultiPut(ctx, table, k, []*store.Item{item}, nil),
		"multi_remove":           c.MultiRemove(ctx, table, k, [][]byte{k}, nil),
		"multi_get":              Err(c.MultiGet(ctx, table, k, [][]byte{k})),
		"multi_get_range":        Err(c.MultiGetRange(ctx, table, k, nil)),
		"count_sort_keys":        Err(c.CountSortKeys(ctx, table, k)),
		"get_scanner":            Err(c.GetScanner(ctx, table, k)),
		"get_unordered_scanners": Err(c.GetUnorderedScanners(ctx, table, 2)),
		"scan":                   Err(c.Scan(ctx, table, scanner, nil)),
	}
}
