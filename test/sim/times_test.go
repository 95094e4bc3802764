package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/arionkv/arion/client"
)

func TestIndexOnTimePassesThroughSplitsDuplicationsAndRestores(t *testing.T) {
	meet(t, realScale, func(x *crossing) {
		at := x.from.records
		x.here("index create hashes by_time time(at)")
		x.sleep(3 * time.Second) // the archive begins
		x.save()
		copied := x.duplicateTo(at, x.startSite("b", 1, 1))
		for k, text := range map[string]string{
			"early": "2031-03-02T09:59:59.9Z", "first": "2031-03-02T12:00:00+02:00", "second": "2031-03-02 10:30",
			"third": "2031-03-02T06:00-05", "moved": "2031-03-02", "never": "soon",
		} {
			x.succeeds(at.table().Set(x.ctx, []byte(k), nil, fmt.Appendf(nil, `{"at":%q}`, text)))
		}
		x.splitFirst(at)
		_, err := at.table().Update(x.briefly(), []byte("moved"), nil, client.Update{Set: "at = time(at) + 12h"})
		x.succeeds(err)
		x.sleep(settleTime)
		for _, p := range []place{at, copied, x.restoreTo(at, time.Now())} {
			page, err := p.table().Query(x.briefly(), client.Query{Index: "by_time", Where: `time(at) >= "2031-03-02T11:00+01"`})
			x.succeeds(err)
			var found []string
			for _, r := range page.Records {
				found = append(found, string(r.HashKey))
			}
			x.equal(fmt.Sprint("the records of ", p), "[first second third moved]", fmt.Sprint(found))
		}
	})
}
