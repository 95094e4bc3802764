package gatetest

import (
	"fmt"
	"strings"

	"github.com/arionkv/arion/kv/setting"
)

// AddIndexes gives the table indexes that have an entry for every record, and waits until its first shard has them.
func (n *Node) AddIndexes(count int) {
	var all []string
	for i := range count {
		all = append(all, fmt.Sprintf(`{"name":"x%d","paths":["$sort_key","$value","f%d"]}`, i, i))
	}
	n.Set(setting.RecordIndexesName, "["+strings.Join(all, ",")+"]")
	n.Await("the indexes are built", func() bool {
		r, _ := n.Host.Partition(Table, 0)
		have := r.Indexes()
		return have != nil && len(have.All) == count && have.All[count-1].Ready
	})
}
