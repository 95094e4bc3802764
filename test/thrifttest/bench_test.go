package thrifttest

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"testing"

	"github.com/apache/thrift/lib/go/thrift"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/idl/thrift/dialect"
	"github.com/arionkv/arion/idl/thrift/store"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/onebox"
)

// BenchmarkProtocols reads one value of 100 bytes, or 20 of them, over 32 connections to the real program. Requests are
// encoded once and answers are not decoded, so that the client costs the same for each protocol.
func BenchmarkProtocols(b *testing.B) {
	box := onebox.Start(b, onebox.Options{Binary: cluster.Binary(b), Replicas: 1, Tables: []string{"temp"}})
	hashKey, value := []byte("h"), bytes.Repeat([]byte("v"), 100)
	for i := range 20 {
		require.NoError(b, box.Client().Table("temp").Set(b.Context(), hashKey, fmt.Append(nil, i), value))
	}
	encode := func(method string, args thrift.TStruct) string {
		buffer := thrift.NewTMemoryBuffer()
		p := Protocol(buffer, dialect.Dialect{Framed: true})
		require.NoError(b, new(thrift.TStandardClient).Send(b.Context(), p, 1, method, args))
		return buffer.String()
	}
	const httpGet = "GET /api/v1/tables/temp/records/%s HTTP/1.1\r\nHost: localhost\r\n\r\n"
	for _, c := range []struct {
		name, request string
		values        int
	}{
		{"get/thrift", encode("get", &store.StoreGetArgs{Table: "temp", HashKey: hashKey, SortKey: []byte("1")}), 1},
		{"get/http", fmt.Sprintf(httpGet, "h/1"), 1},
		{"get/redis", "HGET h 1\r\n", 1},
		{"range/thrift", encode("multi_get_range", &store.StoreMultiGetRangeArgs{Table: "temp", HashKey: hashKey}), 20},
		{"range/http", fmt.Sprintf(httpGet, "h"), 20},
		{"range/redis", "HGETALL h\r\n", 20},
	} {
		b.Run(c.name, func(b *testing.B) {
			var started atomic.Int64
			var clients errgroup.Group
			for range 32 {
				conn := dial(b, box.Addr())
				clients.Go(func() (err error) {
					buffer := make([]byte, 16<<10)
					for err == nil && started.Add(1) <= int64(b.N) {
						err = exchange(conn, c.request, buffer, value, c.values)
					}
					return err
				})
			}
			require.NoError(b, clients.Wait())
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "calls/s")
		})
	}
}

// exchange sends a request, whose answer must arrive in one piece and have the value so many times.
func exchange(conn net.Conn, request string, buffer, value []byte, times int) error {
	if _, err := io.WriteString(conn, request); err != nil {
		return err
	}
	n, err := conn.Read(buffer)
	if err == nil && bytes.Count(buffer[:n], value) != times {
		return fmt.Errorf("unexpected answer %q", buffer[:n])
	}
	return err
}
