package apply

import (
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/command"
)

// GroupKey returns the key of the row that stores a consumer group. The row is only used in the shard that
// owns slot 0. It is an internal row rather than a record, so offset commits do not appear in the change
// feed, in archives or in other clusters.
func GroupKey(name string) []byte { return append(internalKey("group"), name...) }

// storeGroup writes or deletes a consumer group's row if the row still has the expected version. The leader
// computed the new contents.
func (o *op) storeGroup(body []byte) (kv.Outcome, error) {
	out := kv.Outcome{Version: o.version}
	g, err := command.DecodeGroup(body)
	if err != nil {
		return out, err
	}
	k := GroupKey(g.Name)
	switch row, _ := o.peek(k); {
	case row.Index != g.Version:
		out.Status = kv.Unmet
	case len(g.State) == 0:
		o.deleteRow(k)
	default:
		o.putRow(k, g.State, o.header(0))
	}
	return out, nil
}
