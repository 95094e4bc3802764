package clustercopy

import (
	"context"
	"fmt"

	"github.com/arionkv/arion/client/admin"
)

// verify reads both tables again, and compares keys, values and expiry times. That also shows whether the source was written meanwhile.
func (c *Copy) verify(ctx context.Context, table string) (Result, error) {
	t := admin.Table{Name: table}
	switch found, err := c.From.CompareTables(ctx, t, c.To, t, admin.CompareOptions{Lanes: c.Lanes, Read: c.Read}); {
	case err != nil:
		return Result{}, err
	case found.OtherRecords != found.Records:
		return Result{}, fmt.Errorf("%w: table %q has %d records there and %d here", ErrDiffers, table, found.Records, found.OtherRecords)
	case !found.Equal:
		return Result{}, fmt.Errorf("%w: table %q has %d records on both sides, but some keys, values or expiry times are not the same", ErrDiffers, table, found.Records)
	default:
		return Result{Records: found.Records + found.Expiring, Expiring: found.Expiring}, nil
	}
}
