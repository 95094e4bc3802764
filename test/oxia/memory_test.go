package oxia

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/kv"
)

// More batches at once than a connection may reserve memory for: they wait, and miss no record.
func (k atFollower) testManyLargeBatches(t *testing.T) {
	const calls, records, size = 600, 30, 5000
	q := &wire.ReadRequest{Shard: k.shard}
	var puts []*wire.PutRequest
	for i := range records {
		puts = append(puts, &wire.PutRequest{Key: fmt.Sprint("batch", i), Value: make([]byte, size+i)})
		q.Gets = append(q.Gets, &wire.GetRequest{Key: puts[i].Key, IncludeValue: true})
	}
	k.put(t, puts...)
	var group errgroup.Group
	read := func() error {
		stream, err := k.Read(t.Context(), q)
		n := 0
		for err == nil {
			var m *wire.ReadResponse
			m, err = stream.Recv()
			for _, g := range m.GetGets() {
				if len(g.Value) != size+n {
					return fmt.Errorf("record %d has %d bytes", n, len(g.Value))
				}
				n++
			}
		}
		if err != io.EOF || n != records {
			return fmt.Errorf("after %d records: %w", n, err)
		}
		return nil
	}
	for range calls {
		group.Go(func() error {
			err := read()
			for try := 0; try < 5 && status.Code(err) == codes.Unavailable && strings.Contains(err.Error(), kv.ErrBusy.Error()); try++ {
				t.Log(err) // on a machine so slow that a turn takes longer than a server lets anybody wait
				err = read()
			}
			return err
		})
	}
	require.NoError(t, group.Wait())
}
