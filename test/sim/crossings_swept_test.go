package sim

import (
	"encoding/binary"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv"
	kvbins "github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
)

// plantSweptRule has a third cluster truncate a set. Its check sends an older write to that set, in both halves of
// the table.
func (x *crossing) plantSweptRule() func(fate) {
	const set = "swept"
	truncatedMS := uint64(time.Now().UnixMilli())
	x.fromThirdCluster(x.from.bins, 0, feed.Change{
		Kind: feed.Drop, Key: []byte(set), TimeMS: truncatedMS, Slots: key.AllSlots,
	})
	x.sleep(2 * time.Second) // for the sweep
	late := row.Row{Generation: 1, Set: []byte(set)}
	write := kvbins.Op{Code: kvbins.OpWrite, Name: "late", Particle: kvbins.ParticleString, Value: []byte("v")}
	late.Bins, _, _ = kvbins.Apply(nil, []kvbins.Op{write}, kvbins.Env{})
	return func(f fate) {
		slots := []uint16{0, 1 << 15}
		for _, slot := range slots {
			stored := append(binary.BigEndian.AppendUint16(nil, slot), make([]byte, kv.DigestLen)...)
			x.fromThirdCluster(x.to.bins, slot, feed.Change{
				Kind: feed.Put, Key: stored, Value: late.AppendTo(nil), TimeMS: truncatedMS - 1,
			})
		}
		want := map[fate]int{kept: 0, left: len(slots)}[f]
		x.equal("the late writes that have arrived", want, x.countSet(x.to.bins, set))
	}
}

func (x *crossing) fromThirdCluster(to place, slot uint16, c feed.Change) {
	const sender = 3
	shard, err := toolapi.Of(to.table()).Duplicate(x.briefly(), slot, sender, nil)
	x.succeeds(err)
	page := &kv.Duplicate{Sender: kv.SenderBins, Table: sender, Slots: shard.Slots, Page: c.AppendTo(nil, 1)}
	_, err = toolapi.Of(to.table()).Duplicate(x.briefly(), slot, sender, page)
	x.succeeds(err)
}

func (x *crossing) countSet(in place, set string) (count int) {
	b, err := in.table().Bins(x.briefly())
	x.succeeds(err)
	if err != nil {
		return 0
	}
	defer func() { _ = b.Close() }()
	x.succeeds(b.Scan(x.briefly(), set, 0, func(*client.BinRecord) error {
		count++
		return nil
	}))
	return count
}
