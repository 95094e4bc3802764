package sim

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/arionkv/arion/client"
)

// consumeAll returns what a group is given within a few seconds, as kinds and hash keys.
func (x *crossing) consumeAll(at place, o client.ConsumeOptions) (got []string, _ error) {
	ctx, cancel := context.WithTimeout(x.ctx, 3*time.Second)
	defer cancel()
	err := at.table().Consume(ctx, o, func(_ context.Context, c client.Change) error {
		got = append(got, c.Kind.String()+" "+string(c.HashKey))
		return nil
	})
	if ctx.Err() != nil {
		return got, nil
	}
	return got, err
}

// plantGroup leaves a change waiting for a group. A group that is left is absent, or finds its changes lost.
func (x *crossing) plantGroup() func(fate) {
	k, o := lowKeys("waiting", 1)[1], client.ConsumeOptions{Group: "planted"}
	x.succeeds(x.from.records.table().CreateGroup(x.briefly(), o.Group, client.StartNow))
	x.succeeds(x.from.records.table().Set(x.ctx, []byte(k), []byte(cellName(0)), nil))
	waits := true
	return func(f fate) {
		groups, err := x.to.records.table().Groups(x.briefly())
		x.succeeds(err)
		if f == left && !slices.ContainsFunc(groups, func(g client.GroupStatus) bool { return g.Name == o.Group }) {
			return
		}
		got, err := x.consumeAll(x.to.records, o)
		x.equal("its changes are lost", f == left, errors.Is(err, client.ErrChangesLost))
		if f == kept {
			x.succeeds(err)
			x.equal("the change is delivered", waits, slices.Contains(got, "put "+k))
		}
		waits = false
	}
}

// plantFeedTime writes a record just after a time, from which a feed then starts.
func (x *crossing) plantFeedTime() func(fate) {
	x.sleep(time.Millisecond)
	k, o := lowKeys("since", 1)[1], client.ConsumeOptions{Group: "since", Start: client.StartAt(time.Now())}
	x.succeeds(x.from.records.table().Set(x.ctx, []byte(k), []byte(cellName(0)), nil))
	return func(f fate) {
		o.Group += "-again"
		got, err := x.consumeAll(x.to.records, o)
		x.equal("the changes since then are lost", f == left, errors.Is(err, client.ErrChangesLost))
		x.equal("the change is delivered", f == kept, slices.Contains(got, "put "+k))
	}
}

// plantTimer writes a record that expires between the two checks.
func (x *crossing) plantTimer() func(fate) {
	k, o := lowKeys("timed", 1)[1], client.ConsumeOptions{Group: "timed"}
	x.succeeds(x.from.records.table().SetTTL(x.ctx, []byte(k), []byte(cellName(0)), nil, formerLife+settleTime))
	expiries := 0
	return func(fate) {
		got, err := x.consumeAll(x.to.records, o)
		x.succeeds(err)
		x.equal("reports of the expiry", expiries, len(slices.DeleteFunc(got, func(c string) bool { return c != "expire "+k })))
		expiries++
	}
}
