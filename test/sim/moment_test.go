package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine/faulty"
)

// Iterators are slow here, so many writes fall between the entries and the records of each request.
func TestQueriesFindRecordsWhoseIndexedFieldsChange(t *testing.T) {
	meet(t, realScale, func(x *crossing) {
		at := x.from.records
		users := append(keysIn("user", key.Slots{To: upperHalf.From}, 2), keysIn("user", upperHalf, 2)...)
		write := func(user string, n int) {
			document := fmt.Appendf(nil, `{"team":%d,"seen":%d}`, n%3, n)
			x.succeeds(at.table().Set(x.briefly(), []byte(user), []byte("profile"), document))
		}
		x.command(at.site, "index create %s by_team team seen", at.name)
		writers := newCrew(x.ctx)
		defer writers.stop()
		for _, user := range users {
			write(user, 0)
			writers.Go(func() {
				for n := 1; writers.ctx.Err() == nil; n++ {
					write(user, n)
					sleep(writers.ctx, 5*time.Millisecond)
				}
			})
		}
		for _, name := range at.site.Names() {
			defer at.site.engine(name).Add(faulty.Fault{Op: faulty.Next, Delay: 10 * time.Millisecond})()
		}
		for round := range 8 {
			q := client.Query{Index: "by_team", Where: "team in (0, 1, 2)", Reverse: round%2 == 1}
			page, err := at.table().Query(x.briefly(), q)
			x.succeeds(err)
			found := map[string]int{}
			for _, r := range page.Records {
				found[string(r.HashKey)]++
			}
			for _, user := range users {
				x.equal("the records of "+user, 1, found[user])
			}
			count, err := at.table().QueryCount(x.briefly(), q)
			x.succeeds(err)
			x.equal("the count", len(users), int(count))
		}
	})
}
