package system

import (
	"fmt"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/thrift/dialect"
	plain "github.com/arionkv/arion/idl/thrift/store"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/thrifttest"
)

func (s scene) thrift(server string) *plain.StoreClient {
	return thrifttest.Open(s.t, s.dial(s.Addr(server)), dialect.Dialect{Compact: true})
}

func (s scene) thriftCounter(server string) counter {
	c := s.thrift(server)
	return func() int64 {
		n, err := c.Increment(s.t.Context(), "users", []byte("thrift"), []byte(server), 1, nil)
		require.NoError(s.t, err)
		return n
	}
}

func (tr *trial) thriftPages(read func(*plain.Range) (*plain.Page, error)) (output string, _ error) {
	selection := &plain.Range{Limit: new(int32(3))}
	for more := true; more; more = selection.Cursor != nil {
		tr.beforeRequest()
		page, err := read(selection)
		if err != nil {
			require.Equal(tr.t, plain.ErrorCode_TABLE_REPLACED, thrifttest.CodeOf(tr.t, err), "%v", err)
			return output, err
		}
		for _, r := range page.Records {
			output += string(r.Value)
		}
		selection.Cursor = page.Cursor
	}
	return output, nil
}

func thriftRange(tr *trial) (string, error) {
	tr.warmUp()
	c := tr.thrift(tr.front())
	return tr.thriftPages(func(r *plain.Range) (*plain.Page, error) {
		return c.MultiGetRange(tr.t.Context(), "users", []byte("h"), r)
	})
}

func thriftScanners(tr *trial) (output string, _ error) {
	c := tr.thrift(tr.front())
	scanners, err := c.GetUnorderedScanners(tr.t.Context(), "users", 8)
	require.NoError(tr.t, err)
	for _, scanner := range scanners {
		share, err := tr.thriftPages(func(r *plain.Range) (*plain.Page, error) {
			return c.Scan(tr.t.Context(), "users", scanner, r)
		})
		output += share
		if err != nil {
			return output, err
		}
	}
	return output, nil
}

func TestThriftThroughASplitAndAKill(t *testing.T) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		servers := w.Start(cluster.Options{Log: io.Discard})
		s, ctx := scene{servers, t, w, admin.New(servers.Connect())}, t.Context()
		s.shell("table create users --partitions 16 --shards 4")
		c := s.thrift(s.Replicas()[0])
		var want, got []string
		once := &plain.WriteOptions{RequestID: new("id")}
		incrementAll := func() {
			want = nil
			for i := range 90 {
				hashKey, sortKey := fmt.Append(nil, i/3), fmt.Append(nil, i)
				sum, err := c.Increment(ctx, "users", hashKey, sortKey, 1, once)
				require.NoError(t, err)
				require.EqualValues(t, 1, sum)
				want = append(want, nameOf(hashKey, sortKey))
			}
		}
		incrementAll()

		scanners, err := c.GetUnorderedScanners(ctx, "users", 3)
		require.NoError(t, err)
		cursors := map[string]*string{}
		for _, scanner := range scanners {
			cursors[scanner] = nil
		}
		readPages := func() {
			for scanner, cursor := range cursors {
				page, err := c.Scan(ctx, "users", scanner, &plain.Range{Limit: new(int32(4)), Cursor: cursor})
				require.NoError(t, err)
				for _, r := range page.Records {
					got = append(got, nameOf(r.HashKey, r.SortKey))
				}
				cursors[scanner] = page.Cursor
				if page.Cursor == nil {
					delete(cursors, scanner)
				}
			}
		}
		readPages()
		s.splitAll("users")
		readPages()
		require.Len(t, cursors, len(scanners))
		s.Kill(s.Replicas()[0])
		c = s.thrift(s.Replicas()[1])
		for len(cursors) > 0 {
			readPages()
		}
		require.ElementsMatch(t, want, got)
		incrementAll()
	})
}
