package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/arionkv/arion/client"
)

func TestPermanentAndCreationTTLsPassThroughIndexesFeedsDuplicationsAndRestores(t *testing.T) {
	meet(t, realScale, func(x *crossing) {
		at, group := x.from.records, client.ConsumeOptions{Group: "lifetimes"}
		x.here("envs set default_ttl 3600 --table hashes")
		x.here("index create hashes by_b b")
		x.sleep(3 * time.Second) // the archive begins
		x.save()
		copied := x.duplicateTo(at, x.startSite("b", 1, 1))
		x.sleep(reportTime)
		x.succeeds(at.table().CreateGroup(x.briefly(), group.Group, client.StartNow))

		x.succeeds(at.table().SetTTL(x.briefly(), []byte("put"), nil, []byte(`{"b":0}`), client.Permanent))
		for _, write := range []struct {
			hashKey string
			ttl     time.Duration
		}{{"never", client.Permanent}, {"never", time.Hour}, {"day", 24 * time.Hour}, {"day", client.Permanent}} {
			u := client.Update{Set: "b += 1", Create: true, CreateTTL: write.ttl}
			_, err := at.table().Update(x.briefly(), []byte(write.hashKey), nil, u)
			x.succeeds(err)
		}
		x.sleep(settleTime)

		changes, err := x.consumeAll(at, group)
		x.succeeds(err)
		x.equal(fmt.Sprint("the number of changes in ", changes), 5, len(changes))
		beyondDefault := fmt.Sprintf("$expires > %q", time.Now().Add(12*time.Hour).UTC().Format(time.RFC3339))
		for _, p := range []place{at, copied, x.restoreTo(at, time.Now())} {
			for where, want := range map[string]string{
				"b = 0 and $expires is null": `[put {"b":0}]`,
				"b > 0 and $expires is null": `[never {"b":2}]`,
				beyondDefault:                `[day {"b":2}]`,
			} {
				x.equal(where, want, fmt.Sprint(x.retained(p, where)))
			}
		}
	})
}
