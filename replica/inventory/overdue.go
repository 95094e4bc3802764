package inventory

import (
	"errors"
	"fmt"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/read"
)

// Overdue lists the expired transaction locks and monitors in one shard of a table.
type Overdue struct {
	Table   string
	TableID int32
	read.Overdue
}

// Overdue lists the expired locks and monitors in the shards that this node leads. It uses no read barrier,
// because that would keep idle shards awake, so the result may be stale. If some shards fail, it returns
// their errors along with the results of the others.
func (v *Inventory) Overdue() (all []Overdue, err error) {
	led := map[*host.Replica]Overdue{}
	v.host.Each(func(_, _ int32, r *host.Replica) {
		if t := r.Table(); t != nil && !t.Dropped && t.Settings.Model == setting.ModelBins && r.Leading() {
			led[r] = Overdue{Table: t.Name, TableID: t.ID}
		}
	})
	for r, o := range led {
		eng, closed := r.Acquire()
		if closed != nil {
			continue
		}
		found, failure := read.FindOverdue(read.View{Engine: eng, NowSec: r.NowSec(), Slots: r.Slots()})
		eng.Release()
		if failure != nil {
			r.NoteDamage(failure)
			err = errors.Join(err, fmt.Errorf("table %s: %w", o.Table, failure))
		}
		if len(found.Locks)+len(found.Monitors) > 0 {
			o.Overdue = found
			all = append(all, o)
		}
	}
	return all, err
}
