package sim

import (
	"context"
	"errors"
	"iter"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/linear"
)

// orderedDoor uses an ordered table through the Go client. Every record is in the index byValue.
type orderedDoor struct {
	table    *client.Ordered
	versions map[string]int64 // of the values that were read
}

const byValue = "by-value"

func (*orderedDoor) kinds() []linear.Kind {
	return []linear.Kind{linear.MultiGet, linear.MultiGet, linear.Put, linear.Remove, linear.CheckAndSet}
}

func (*orderedDoor) cells() int { return 1 }

func (*orderedDoor) close() {}

// call makes a conditional write by the version of the expected value. If that fails, the server
// does not say what it found, so the call counts as refused.
func (d *orderedDoor) call(ctx context.Context, in linear.Input) (linear.Output, error) {
	options := []client.WriteOption{client.Under(byValue, in.Value)}
	switch in.Kind {
	case linear.Get, linear.MultiGet:
		r, err := d.table.Get(ctx, in.Hash)
		if err == nil {
			d.versions[string(r.Value)] = r.Version
		}
		return linear.Output{Value: string(r.Value), Row: linear.Row{string(r.Value)}}, absentIsFine(err)
	case linear.Remove:
		return linear.Output{}, absentIsFine(d.table.Delete(ctx, in.Hash))
	case linear.CheckAndSet:
		condition := client.IfVersion(d.versions[in.Expect])
		if in.Expect == "" {
			condition = client.IfNew
		}
		options = append(options, condition)
	}
	_, err := d.table.Put(ctx, in.Hash, []byte(in.Value), options...)
	return linear.Output{Passed: true, Value: in.Expect}, err
}

func (d *orderedDoor) scan(ctx context.Context) (content, error) {
	return collect(d.table.Scan(ctx, "", ""))
}

func (d *orderedDoor) scanIndex(ctx context.Context) (content, error) {
	return collect(d.table.Index(byValue).Scan(ctx, "", ""))
}

func collect(all iter.Seq2[client.OrderedRecord, error]) (content, error) {
	c := content{}
	for r, err := range all {
		if _, twice := c[r.Key]; twice && err == nil {
			err = errors.New(r.Key + " came twice")
		}
		if err != nil {
			return nil, err
		}
		c.set(r.Key, 0, string(r.Value))
	}
	return c, nil
}
