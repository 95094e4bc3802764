package bulk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/records"
	"github.com/arionkv/arion/shell/transfer"
)

// importTarget is a function that writes a batch of records with distinct keys to a table. The returned map
// holds the records that the table has permanently rejected: each key is an index in the batch, and each value
// is the reason. If err is not nil, the whole batch must be retried.
type importTarget func(ctx context.Context, batch []transfer.Record) (refused map[int]error, err error)

// isPermanentRejection reports whether err means that the record itself is invalid or too large.
func isPermanentRejection(err error) bool {
	return errors.Is(err, client.ErrInvalidArgument) || errors.Is(err, client.ErrTooLarge)
}

// openTarget returns the importTarget for a table with the given model, and a function that closes the
// target.
func openTarget(ctx context.Context, c *cli.Run, t *client.Table, model setting.Model, partitions int) (importTarget, func() error, error) {
	switch model {
	case setting.ModelBins:
		b, err := records.ConnectBins(ctx, c)
		if err != nil {
			return nil, nil, err
		}
		return func(ctx context.Context, batch []transfer.Record) (map[int]error, error) {
			return writeBins(ctx, c, b, batch)
		}, b.Close, nil
	case setting.ModelOrdered:
		return func(ctx context.Context, batch []transfer.Record) (map[int]error, error) {
			return writeOrdered(ctx, c, t.Ordered(), partitions, batch)
		}, func() error { return nil }, nil
	}
	return func(ctx context.Context, batch []transfer.Record) (map[int]error, error) {
		return writeRows(ctx, c, t, batch)
	}, func() error { return nil }, nil
}

func rowOf(r transfer.Record) client.Row {
	return client.Row{HashKey: r.HashKey, SortKey: r.SortKey, Value: r.Value, Expires: r.Expires, Permanent: r.Permanent}
}

func rowsOf(batch []transfer.Record) []client.Row {
	rows := make([]client.Row, len(batch))
	for i, r := range batch {
		rows[i] = rowOf(r)
	}
	return rows
}

func writeRows(ctx context.Context, c *cli.Run, t *client.Table, batch []transfer.Record) (map[int]error, error) {
	rows := rowsOf(batch)
	call, cancel := context.WithTimeout(ctx, c.Session.Timeout)
	defer cancel()
	errs, err := t.SetRows(call, rows)
	if err == nil || len(errs) != len(batch) || client.IsUnknownOutcome(err) {
		return nil, err
	}
	refused := map[int]error{}
	for i, e := range errs {
		// may be too large only when batched with its hash key's other records
		if errors.Is(e, client.ErrTooLarge) && len(batch) > 1 {
			alone, err := writeRows(ctx, c, t, batch[i:i+1])
			e = cmp.Or(err, alone[0])
		}
		switch {
		case isPermanentRejection(e):
			refused[i] = e
		case e != nil:
			return nil, e
		}
	}
	return refused, nil
}

// binsPerCall is the number of records per request. It keeps a request well within the timeout.
const binsPerCall = 1000

// longestBinTTL is the maximum TTL in Aerospike's protocol. The server's error does not mention this limit,
// so the shell explains it.
const longestBinTTL = 10 * 365 * 24 * time.Hour

// writeBins writes a batch to a table with the bins model, replacing existing records. Expiry times are
// preserved, but generations are not.
func writeBins(ctx context.Context, c *cli.Run, b *client.Bins, batch []transfer.Record) (map[int]error, error) {
	refused := map[int]error{}
	for from := 0; from < len(batch); from += binsPerCall {
		var records []*client.BinRecord
		for _, r := range batch[from:min(len(batch), from+binsPerCall)] {
			r.Bins.Expires = r.Expires
			records = append(records, r.Bins)
		}
		call, cancel := context.WithTimeout(ctx, c.Session.Timeout)
		errs, err := b.Restore(call, records)
		cancel()
		failures := []error{err}
		for i, e := range errs {
			switch {
			case !isPermanentRejection(e):
				failures = append(failures, e)
			case time.Until(records[i].Expires) > longestBinTTL:
				refused[from+i] = errors.New("the record expires in more than ten years, which the bins model does not allow")
			default:
				refused[from+i] = e
			}
		}
		if err := cli.FirstOf(failures, nil); err != nil {
			return nil, err
		}
	}
	return refused, nil
}

// orderedWrites is the number of concurrent writes to an ordered table. Each write is a separate request, and
// the leader batches them in its log.
const orderedWrites = 256

func writeOrdered(ctx context.Context, c *cli.Run, o *client.Ordered, partitions int, batch []transfer.Record) (map[int]error, error) {
	errs, refused := make([]error, len(batch)), map[int]error{}
	group, failed := errgroup.WithContext(ctx)
	group.SetLimit(orderedWrites)
	for i := 0; i < len(batch) && failed.Err() == nil; i++ {
		r := batch[i]
		if n := r.Ordered.Partitions; n != 0 && n != partitions && partitions != 1 {
			refused[i] = fmt.Errorf("the record was placed by a partition key in a table of %d partitions; import it into "+
				"a table with the same number of partitions, or with a single partition", n)
			continue
		}
		group.Go(func() error {
			errs[i] = c.Brief(ctx, func(ctx context.Context) error { return putOrdered(ctx, o, r) })
			if isPermanentRejection(errs[i]) {
				return nil
			}
			return errs[i]
		})
	}
	if err := cmp.Or(group.Wait(), ctx.Err()); err != nil {
		return nil, cli.FirstOf(append([]error{err}, errs...), nil)
	}
	for i, err := range errs {
		if err != nil {
			refused[i] = err
		}
	}
	return refused, nil
}

func putOrdered(ctx context.Context, o *client.Ordered, r transfer.Record) error {
	var options []client.WriteOption
	if r.Ordered.PartitionKey != "" {
		options = append(options, client.With(r.Ordered.PartitionKey))
	}
	for _, x := range r.Ordered.Indexes {
		options = append(options, client.Under(x.Index, x.Key))
	}
	_, err := o.Put(ctx, string(r.HashKey), r.Value, options...)
	return err
}
