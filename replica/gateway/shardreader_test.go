package gateway

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/test/gatetest"
)

type ampleMemory struct{ Memory }

func (ampleMemory) Reserve(int) bool { return true }
func (ampleMemory) Refund(int64)     {}

func TestOnlyAReadThatUsesUpItsTimeIsTooLarge(t *testing.T) {
	gatetest.Virtual(t, gatetest.Options{}, func(t *testing.T, n *gatetest.Node) {
		n.Must(t, gatetest.PutCall("", "a", "v"))
		for name, c := range map[string]struct {
			queued, perPage time.Duration
			want            string
		}{
			"it never has its turn":   {queued: RequestTimeout, want: "try again"},
			"its turn comes late":     {queued: RequestTimeout - 3*time.Second, perPage: time.Second, want: "try again"},
			"a shard stops answering": {perPage: RequestTimeout, want: "try again"},
			"records keep arriving":   {perPage: RequestTimeout / 5, want: "narrow the selection"},
		} {
			ctx, cancel := WithRequestTimeout(t.Context())
			time.Sleep(c.queued)
			r := Request{Gateway: New(n.Gate, n.Router, 1<<30), Table: gatetest.TableName, Memory: ampleMemory{}}
			s := &Selection{Query: query.Query{Scan: true, Limit: 1}}
			err := r.Read(ctx, s, func(_ *query.Run, shards *ShardReader) error {
				for {
					run, err := query.New(shards.QueryTable(), s.Query)
					require.NoError(t, err)
					if _, _, err := run.Page(ctx); err != nil {
						return err
					}
					time.Sleep(c.perPage)
				}
			})
			cancel()
			require.ErrorContains(t, err, c.want, name)
		}
	})
}
