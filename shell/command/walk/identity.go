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
	ctx, cancel := context.WithTimeout(ctx, c.Session.Timeout)
	defer cancel()
	routing, err := t.Client().QueryRouting(ctx, t.Name())
	var now TableNumber
	if err == nil && routing.TableNumber != nil {
		now = TableNumber(*routing.TableNumber)
	}
	switch {
	case *n == 0: // a command can begin without the meta servers, if it knows the table's servers
		*n = now
	case err != nil:
		return err
	case *n != now:
		return &client.Error{
			Op: c.Verb, Table: t.Name(), Partition: -1, Kind: client.ErrTableNotFound, Cause: client.ErrTableReplaced,
		}
	}
	return nil
}
