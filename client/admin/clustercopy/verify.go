package clustercopy

import (
	"context"
	"fmt"

	"github.com/arionkv/arion/client/admin"
)

// verify reads both tables again, and compares their keys, values and expiry times. This also detects writes
// to the source during the copy.
func (c *Copy) verify(ctx context.Context, t Table) (Result, error) {
	table, target := t.Name, admin.Table{Name: t.Name}
	if p := c.State[table]; p != nil {
		target.ID = p.Target.ID
	}
	switch found, err := c.From.CompareTables(ctx, t.Source, c.To, target, admin.CompareOptions{Lanes: c.Lanes, Read: c.Read}); {
	case err != nil:
		return Result{}, err
	case found.OtherRecords != found.Records:
		return Result{}, fmt.Errorf("%w: table %q has %d records in the source and %d in the target", ErrDiffers, table,
			found.Records, found.OtherRecords)
	case !found.Equal:
		return Result{}, fmt.Errorf(
			"%w: table %q has %d records in both clusters, but some keys, values or expiry times differ", ErrDiffers, table,
			found.Records)
	default:
		return Result{Records: found.Records + found.Expiring, Expiring: found.Expiring}, nil
	}
}
