package sim

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
)

// These tests have features meet in ways that the table of crossings has no cell for.

func meet(t *testing.T, s scale, experiment func(*crossing)) {
	var journal strings.Builder
	err := inLab(t, 1, s, &journal, func(l *lab) { experiment(newCrossing(l)) })
	require.NoError(t, err, "journal:\n%s", &journal)
}

func TestExpiryWritesAllFieldsOnBothSidesOfTheLimit(t *testing.T) {
	meet(t, realScale, func(x *crossing) {
		at, last := place{x.from.records.site, "plain"}, []byte("99")
		x.here("create plain -r 1")
		sizes := map[string]int{"small": 256, "large": 257}
		for k, n := range sizes {
			x.redis(at, "", hset(k, n, "v"))
		}
		x.sleep(3 * time.Second)
		for k := range sizes {
			read := x.fields(at, k, 100)[99]
			x.redis(at, "", "EXPIRE "+k+" 20")
			stale, err := at.table().Txn([]byte(k)).If(client.HasVersion(last, read.Version)).Then(client.GetMutation(last)).Commit(x.ctx)
			x.succeeds(err)
			x.equal("the former version holds in "+k, 0, len(stale.Records))
		}
		x.here("clear_data --table plain --before 2s")

		there := place{x.startSite("b", 1, 1), "plain"}
		x.command(there.site, "create plain -r 1")
		for k, n := range sizes {
			x.redis(there, "", hset(k, n, "v"), "EXPIRE "+k+" 10")
			x.sleep(time.Second)
			x.redis(at, "", "PERSIST "+k)
		}
		x.duplicateTo(at, there.site)
		x.sleep(20 * time.Second)
		for k, n := range sizes {
			x.equal("the fields of "+k, n, len(live(x.fields(at, k, n))))
			x.equal("the duplicated fields of "+k, n, len(live(x.fields(there, k, n))))
		}
	})
}

func TestOnlyWritesOfItsHashKeyWaitForAPass(t *testing.T) {
	meet(t, tinyScale, func(x *crossing) {
		at, large, other := x.from.records, lockFlag, aloneKey
		x.redis(at, "", hset(large, 400, "v"))
		x.slowDown(at.site, x.high, 10*time.Millisecond)
		x.redis(at, "", "EXPIRE "+large+" 3600")
		put := client.PutMutation([]byte("new"), nil, 0)
		alone := at.table().Transaction().Then([]byte(large), put).CommitAsync(x.briefly())
		across := at.table().Transaction().Then([]byte(other), put).Then([]byte(large), put).CommitAsync(x.briefly())
		for _, commands := range [][]string{
			{"HGET " + large + " 0", "HLEN " + other}, {"HLEN " + large, hset(other, 1, "v")}, {hset(other, 1, "v")}, {"EXISTS " + large + " " + other}, {"WATCH " + large},
		} {
			x.sleep(100 * time.Millisecond)
			began := time.Now()
			x.redis(at, "", commands...)
			x.equal(commands[0]+" has waited", false, time.Since(began) > 400*time.Millisecond)
		}
		x.equal("the fields during the pass", []string{"400"}, x.redis(at, "", "HLEN "+large))
		for _, write := range []*client.Deferred[client.TransactionResult]{alone, across} {
			_, err := write.Wait(x.ctx)
			x.succeeds(err)
		}
	})
}

func (x *crossing) cannotTell(at place, id string) {
	_, asked := at.table().TransactionOutcome(context.Background(), id)
	_, repeated := x.pay(at, id).Commit(x.ctx)
	for _, err := range []error{asked, repeated} {
		x.note("  %v", err)
		x.equal("it cannot be told of "+id, true, client.IsUnknownOutcome(err) &&
			strings.Contains(err.Error(), "cannot determine"))
	}
}

func TestDuplicateOfALostClusterCannotTellOfUnknownIDs(t *testing.T) {
	meet(t, realScale, func(x *crossing) {
		x.payAgain("1000.sent")
		here, there := x.from.records, x.duplicateTo(x.from.records, x.startSite("b", 1, 1))
		x.sleep(settleTime)
		mend := x.cutApart(here.site, here.site.Replicas(), there.site, there.site.Replicas())
		x.payAgain("1000.unsent")
		x.equal("the sent one is done", true, x.done(there, "1000.sent"))
		x.cannotTell(there, "1000.unsent")
		mend()
		x.sleep(2 * settleTime)
		x.equal("it is done once it has arrived", true, x.done(there, "1000.unsent"))
	})
}

func TestRestoreSparesWhatWasWrittenAfterAnotherClustersWipe(t *testing.T) {
	meet(t, realScale, func(x *crossing) {
		at, sender := x.from.records, place{x.startSite("b", 1, 1), "hashes"}
		x.command(sender.site, "create hashes -r 1")
		x.duplicateTo(sender, at.site)
		x.redis(at, "", hset("earlier", 1, "v"))
		x.sleep(settleTime)
		x.save()
		x.command(sender.site, "dup pause hashes")
		x.sleep(3 * time.Second)
		x.command(sender.site, "clear_data --table hashes")
		x.sleep(time.Second)
		x.redis(at, "", hset("later", 1, "v"))
		x.command(sender.site, "dup resume hashes")
		x.sleep(settleTime)
		for _, p := range []place{at, x.restoreTo(at, time.Now())} {
			x.equal("the keys of "+p.name, []string{"0", "1"}, slices.Concat(x.redis(p, "", "EXISTS earlier"), x.redis(p, "", "EXISTS later")))
		}
	})
}

func TestDuplicateCannotTellOfTheFirstTransactionOfALostCluster(t *testing.T) {
	meet(t, realScale, func(x *crossing) {
		here, there := x.from.records, x.duplicateTo(x.from.records, x.startSite("b", 1, 1))
		x.sleep(reportTime)
		x.command(there.site, "envs set replica.write_throttling 10*reject*0 --table hashes")
		x.cutApart(here.site, here.site.Replicas(), there.site, there.site.Replicas())
		x.payAgain("1000.unsent")
		x.sleep(settleTime)
		x.cannotTell(there, "1000.unsent")
		x.takesWritesWithin(there, aloneKey, time.Second)
	})
}

func (x *crossing) takesWritesWithin(at place, k string, timeout time.Duration) {
	x.sleep(timeout)
	ctx, cancel := context.WithTimeout(x.ctx, 200*time.Millisecond)
	defer cancel()
	x.succeeds(at.table().Set(ctx, []byte(k), []byte("s"), nil))
}

func TestTransactionsFromAnotherServerRunUpABoundedDebt(t *testing.T) {
	meet(t, realScale, func(x *crossing) {
		at, put := x.from.records, client.PutMutation([]byte("s"), nil, 0)
		x.here("envs set replica.write_throttling 20*reject*0 --table hashes")
		x.sleep(5 * time.Second)
		for range 60 {
			tx := at.table().Transaction().Then([]byte(aloneKey), put)
			for _, k := range keysIn("h", upperHalf, 20) {
				tx.Then([]byte(k), put)
			}
			_, err := tx.Commit(x.briefly())
			x.succeeds(err)
			x.sleep(100 * time.Millisecond)
		}
		x.takesWritesWithin(at, lockFlag, 40*time.Second)
	})
}

func TestWaitingForAPassDoesNotUseUpAThrottle(t *testing.T) {
	meet(t, tinyScale, func(x *crossing) {
		at, large := x.from.records, lockFlag
		x.redis(at, "", hset(large, 60, "v"))
		x.here("envs set replica.write_throttling 10*reject*0 --table hashes")
		x.sleep(5 * time.Second)
		x.slowDown(at.site, x.high, 10*time.Millisecond)
		x.redis(at, "", "EXPIRE "+large+" 3600")
		x.redis(at, "", hset(aloneKey, 1, "v"), hset(large, 1, "w"))
		x.equal("the small hash", "v", string(x.fields(at, aloneKey, 1)[0].Value))
	})
}

func TestIncrementBeforeALargeRangeReturnsItsVersion(t *testing.T) {
	meet(t, tinyScale, func(x *crossing) {
		at, k, z := x.from.records, []byte(aloneKey), []byte("z")
		x.redis(at, "", hset(aloneKey, 9, "v"))
		r, err := at.table().Txn(k).Then(client.IncrMutation(z, 1), client.DeleteRangeMutation(nil, []byte("y"))).Commit(x.ctx)
		x.succeeds(err)
		stored, err := at.table().GetRecord(x.ctx, k, z)
		x.succeeds(err)
		x.equal("version", stored.Version, r.Records[0].Version)
	})
}

func TestASecondRuleLeavesTheTombstonesOfTheFirst(t *testing.T) {
	meet(t, tinyScale, func(x *crossing) {
		at, k := x.from.records, aloneKey
		x.duplicateTo(at, x.startSite("b", 1, 1))
		x.sleep(settleTime)
		x.redis(at, "", hset(k, 30, "v"))
		ctx, cancel := context.WithTimeout(x.ctx, 40*time.Second)
		defer cancel()
		changes, err := at.table().Changes(ctx, client.ChangesOptions{})
		x.succeeds(err)
		defer func() { x.succeeds(changes.Close()) }()
		x.slowDown(at.site, x.low, 150*time.Millisecond)
		x.redis(at, "", "DEL "+k, hset(k, 3, "new"), "EXPIRE "+k+" 3600")
		valueless := 0
		for c, err := changes.Next(); err == nil; c, err = changes.Next() {
			if c.Kind != 0 && len(c.Value) == 0 {
				valueless++
			}
		}
		x.equal("changes without a value, which only the deletes are", 30, valueless)
	})
}
