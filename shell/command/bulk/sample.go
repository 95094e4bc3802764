package bulk

import (
	"context"
	"errors"
	"io"

	"github.com/arionkv/arion/client"
)

// scanRecords calls wantsMore with each value in the table, until wantsMore returns false or the scan ends.
func scanRecords(ctx context.Context, t *client.Table, o client.ScanOptions, wantsMore func([]byte) bool) error {
	scanners, err := t.UnorderedScanners(ctx, 1, o)
	if err != nil {
		return err
	}
	defer scanners[0].Close()
	for {
		r, err := scanners[0].Next(ctx)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil || !wantsMore(r.Value) {
			return err
		}
	}
}

// hasRecords reports whether t contains at least one record.
func hasRecords(ctx context.Context, t *client.Table) (found bool, err error) {
	err = scanRecords(ctx, t, client.ScanOptions{NoValue: true}, func([]byte) bool {
		found = true
		return false
	})
	return found, err
}
