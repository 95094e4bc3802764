package walk

import (
	"context"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/cli"
)

// TableNumber tells a table from others that have its name before or after it. It is 0 if it is not known yet, and with
// Apache Pegasus.
//
// A pinned handle keeps the calls of one command with one table. A TableNumber covers what no handle does: the time
// until a run is resumed, and calls in the protocols of Aerospike and Redis.
type TableNumber int64

// Check returns client.ErrTableReplaced if t's name now belongs to another table. A number of 0 is filled in.
func (n *TableNumber) Check(ctx context.Context, c *cli.Run, t *client.Table) error {
	return c.Brief(ctx, func(ctx context.Context) error {
		routing, err := t.Client().QueryRouting(ctx, t.Name())
		if err != nil || routing.TableNumber == nil {
			return err
		}
		if *n == 0 {
			*n = TableNumber(*routing.TableNumber)
		}
		if *n != TableNumber(*routing.TableNumber) {
			return &client.Error{
				Op: c.Verb, Table: t.Name(), Partition: -1, Kind: client.ErrTableNotFound, Cause: client.ErrTableReplaced,
			}
		}
		return nil
	})
}
