package walk

import (
	"context"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/cli"
)

// TableID tells a table from others that have its name before or after it. The zero TableID is not known yet.
//
// A pinned handle keeps the calls of one command with one table. A TableID bridges what no handle spans: a question to
// the user, the time until a run is resumed, and calls in the protocols of Aerospike and Redis.
type TableID int32

// Check returns client.ErrTableReplaced if t's name now belongs to another table. The zero TableID learns the table.
func (id *TableID) Check(ctx context.Context, c *cli.Run, t *client.Table) error {
	return c.Brief(ctx, func(ctx context.Context) error {
		routing, err := t.Client().QueryRouting(ctx, t.Name())
		if err != nil {
			return err
		}
		if *id == 0 {
			*id = TableID(routing.AppID)
		}
		if *id != TableID(routing.AppID) {
			return &client.Error{
				Op: c.Verb, Table: t.Name(), Partition: -1, Kind: client.ErrTableNotFound, Cause: client.ErrTableReplaced,
			}
		}
		return nil
	})
}
