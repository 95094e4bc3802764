package split

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/cluster"
)

// TestMovesGoUnnoticed: a client that keeps its first routes is served through a split and a
// change of leader, and is refused only now and then, so that it would ask for new ones.
func TestMovesGoUnnoticed(t *testing.T) {
	cluster.Virtual(t, cluster.Options{}, func(t *testing.T, c *cluster.Cluster) {
		f := setUp(t, c, 1)
		old := &oldClient{cluster: c, conns: map[string]net.Conn{}}
		const last = partitions - 1 // has the highest slots
		all := names("n", 400)
		counter := all[slices.IndexFunc(all, func(n string) bool { return key.PartitionIndex(key.Hash([]byte(n), nil), partitions) == last })]
		f.split()
		f.done(2)
		f.eventually("the first increment", func() error {
			require.NoError(t, old.query())
			if len(old.routing.Partitions[last].Secondaries) == 0 {
				return errors.New("no follower has reported")
			}
			if ok, _ := old.incr(counter); !ok {
				return errors.New("refused")
			}
			return nil
		})
		route := old.routing.Partitions[last]
		former, next := route.Primary.String(), route.Secondaries[0].String()
		h := frame.Header{Name: frame.RPCIncr, AppID: old.routing.AppID, PartitionIndex: last}
		var sum int64 // 0 while it is not known
		forwarded, told := 0, 0
		f.eventually("forwarded increments", func() error {
			_ = f.admin.Propose(f.ctx, admin.PartitionID{Table: h.AppID, Index: last}, true, admin.Step{Kind: admin.StepLead, Node: next}) // until it leads
			for range 20 {
				res := rrdb.NewIncrResponse()
				answer, err := old.call(former, h, &rrdb.IncrRequest{Key: base.BlobOf(key.Append(nil, []byte(counter), []byte("n"))), Increment: 1}, res)
				require.NoError(t, err)
				switch answer {
				case "ERR_OBJECT_NOT_FOUND":
					told++
				case "ERR_TIMEOUT", "ERR_BUSY": // an election on a busy machine
					sum = 0
				default:
					require.Equal(t, "ERR_OK", answer)
					require.True(t, sum == 0 || res.NewValue_ == sum+1, "%d after %d", res.NewValue_, sum)
					if sum = res.NewValue_; res.Server != former {
						forwarded++
					}
				}
			}
			if told == 0 || forwarded < 20*told {
				return fmt.Errorf("%d forwarded, %d refused", forwarded, told)
			}
			return nil
		})
	})
}
