package sim

import (
	"github.com/arionkv/arion/client"
	kvbins "github.com/arionkv/arion/kv/bins"
)

// plantGenerations deletes records in a transaction, whose deletes are durable. Each check creates one of them again.
func (x *crossing) plantGenerations() func(fate) {
	const set = "deleted"
	records := []*client.BinRecord{client.BinName(set, "first"), client.BinName(set, "second")}
	create := []kvbins.Op{client.BinAdd("n", 1)}
	conn, err := x.from.bins.table().Bins(x.briefly())
	x.succeeds(err)
	defer func() { _ = conn.Close() }()
	for _, r := range records {
		_, err := conn.Operate(x.briefly(), r, create, client.BinWrite{})
		x.succeeds(err)
		x.succeeds(conn.Transact(x.briefly(), func(t *client.BinTxn) error {
			_, err := t.Operate(x.briefly(), r, nil, client.BinWrite{Remove: true})
			return err
		}))
	}
	return func(f fate) {
		r := records[0]
		records = records[1:]
		conn, err := x.to.bins.table().Bins(x.briefly())
		x.succeeds(err)
		defer func() { _ = conn.Close() }()
		_, err = conn.Operate(x.briefly(), r, create, client.BinWrite{})
		x.succeeds(err)
		created, err := conn.Get(x.briefly(), set, r.Digest)
		x.succeeds(err)
		x.equal("the generation continues", f == kept, created.Generation > 1)
	}
}
