package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/linear"
)

const crossingFields = 12

var (
	firstQuarter, secondQuarter = key.Slots{To: 1 << 14}, key.Slots{From: 1 << 14, To: 1 << 15}
	upperHalf                   = key.Slots{From: 1 << 15, To: key.SlotCount}

	deletedKeys, expiredKeys, persistedKeys, lockedKeys = lowKeys("deleted", 4), lowKeys("expired", 2), lowKeys("persisted", 2), lowKeys("locked", 1)
	ruleFlag, aloneKey, lockFlag                        = lowKeys("flag", 1)[0], lowKeys("alone", 1)[0], keysIn("flag", upperHalf, 1)[0]
)

// lowKeys returns n hash keys for each half of the first shard.
func lowKeys(prefix string, n int) []string {
	return append(keysIn(prefix, firstQuarter, n), keysIn(prefix, secondQuarter, n)...)
}

func forEach(hashKeys []string, format string) (commands []string) {
	for _, k := range hashKeys {
		commands = append(commands, fmt.Sprintf(format, k))
	}
	return commands
}

// fill makes hashes whose fields have an expiry stored.
func (x *crossing) fill(life time.Duration, hashKeys ...string) {
	for _, k := range hashKeys {
		x.redis(x.from.records, x.low, hset(k, 1, "v"), fmt.Sprint("EXPIRE ", k, " ", int(life.Seconds())), hset(k, crossingFields, "v"))
	}
}

func (x *crossing) plantIndex() func(fate) {
	door, want := x.from.bins.door(bins, operator), content{}
	defer door.close()
	for _, k := range busyKeys {
		_, err := door.call(x.briefly(), linear.Input{Kind: linear.Incr, Hash: k, Cell: linear.Counter, By: 7})
		x.succeeds(err)
		want.set(k, linear.Counter, "7")
	}
	return func(f fate) {
		if f == kept {
			found, err := queryCounters(x.briefly(), x.to.bins, x.leader(x.to.bins, 0))
			x.succeeds(err)
			x.equal("the records by the index", want, found)
		}
	}
}

// plantRecordIndex relies on the other rows, whose loads, locks, rules and wipes all meet the index.
func (x *crossing) plantRecordIndex() func(fate) {
	return func(f fate) {
		if f == kept {
			x.succeeds(x.to.records.site.admin.WaitIndex(x.ctx, x.to.records.name, valueIndex.Name))
			x.succeeds(x.to.records.site.admin.WaitIndex(x.ctx, x.to.records.name, elementIndex.Name))
			x.succeeds(x.queriesAgree(x.to.records))
		}
	}
}

// elementIndex has all records, as queriesAgree expects of an index.
var elementIndex = admin.Index{Name: "by_element", Paths: []string{"$sort_key", "nocase(tags[*])"}}

// plantElements stores short arrays, and one that overflows the index.
func (x *crossing) plantElements() func(fate) {
	hashKeys := lowKeys("tagged", 2)
	for i, tags := range []string{`"A","b"`, `"b"`, `"c"`, strings.Repeat("0,", expr.MaxElements) + `"a"`} {
		x.redis(x.from.records, x.low, hset(hashKeys[i], 1, `{"tags":[`+tags+`]}`))
	}
	q := client.Query{Where: `$sort_key = ? and nocase(tags[*]) in ("a", "b")`, Args: []any{cellName(0)}}
	return func(f fate) {
		if f == kept {
			x.succeeds(x.to.records.site.admin.WaitIndex(x.ctx, x.to.records.name, elementIndex.Name))
			n, err := x.to.records.table().QueryCount(x.briefly(), q)
			x.succeeds(err)
			x.equal("the records with the elements", int64(3), n)
		}
	}
}

// sameFields returns the check that hashes arrive with the values, expiries and write times that they have now.
func (x *crossing) sameFields(hashKeys ...string) func(fate) {
	describe := func(fields []client.Versioned) (all []string) {
		for _, f := range fields {
			all = append(all, fmt.Sprintf("%s written at %s until %s,", f.Value, clockText(f.Written), clockText(f.Expires)))
		}
		return all
	}
	want := map[string][]string{}
	for _, k := range hashKeys {
		want[k] = describe(live(x.fields(x.from.records, k, crossingFields)))
		x.equal("the source has "+k, true, len(want[k]) > 0)
	}
	return func(fate) {
		for _, k := range hashKeys {
			x.equal("the fields of "+k, want[k], describe(x.arrived(k)))
		}
	}
}

func (x *crossing) plantLoad() func(fate) {
	k := lowKeys("loaded", 1)[1]
	x.load(x.from.records, content{k: {"a", "b"}, lockFlag + "+": {"c"}})
	return x.sameFields(k)
}

func (x *crossing) plantKeyExpiry() func(fate) {
	k := keysIn("inheriting", upperHalf, 1)[0]
	x.redis(x.from.records, x.low, hset(k, 1, "v"), "EXPIRE "+k+" 3600")
	return func(f fate) {
		if f == kept {
			x.succeeds(x.to.records.table().Set(x.ctx, []byte(k), []byte(cellName(1)), nil))
			fields := x.fields(x.to.records, k, 2)
			x.equal("a new field inherits the expiry", true, !fields[1].Expires.IsZero() && fields[1].Expires.Equal(fields[0].Expires))
		}
	}
}

// pay moves 1 between the two shards under an id.
func (x *crossing) pay(at place, id string) *client.Transaction {
	cell := []byte(cellName(0))
	return at.table().Transaction().WithID(id).
		Then([]byte(lowKeys(id, 1)[1]), client.IncrMutation(cell, -1)).
		Then([]byte(keysIn(id, upperHalf, 1)[0]), client.IncrMutation(cell, 1))
}

// payAgain checks that a payment has counted once when it has been repeated.
func (x *crossing) payAgain(id string) {
	_, err := x.pay(x.to.records, id).Commit(x.ctx)
	x.succeeds(err)
	x.equal("the payer of "+id, "-1", string(x.fields(x.to.records, lowKeys(id, 1)[1], 1)[0].Value))
	x.equal("the payee of "+id, "1", string(x.fields(x.to.records, keysIn(id, upperHalf, 1)[0], 1)[0].Value))
}

func (x *crossing) done(at place, id string) bool {
	done, err := at.table().TransactionOutcome(x.briefly(), id)
	x.succeeds(err)
	return done
}

func (x *crossing) plantReceipts() func(fate) {
	ids := []string{"1000.paid", "5000.paid", "9000.paid"} // an id names the slot of its receipt
	for _, id := range ids {
		_, err := x.pay(x.from.records, id).Commit(x.ctx)
		x.succeeds(err)
	}
	x.done(x.from.records, "cancelled")
	return func(f fate) {
		if f == left {
			return
		}
		for _, id := range ids {
			x.equal(id+" is done", true, x.done(x.to.records, id))
			x.payAgain(id)
		}
		x.equal("an unused id is done", false, x.done(x.to.records, "unused"))
		_, err := x.pay(x.to.records, "cancelled").Commit(x.ctx)
		x.equal("the id stays cancelled", true, errors.Is(err, client.ErrCanceled))
	}
}

// plantLocks lets two transactions commit in the second shard, and cuts the first shard off before their rolls.
func (x *crossing) plantLocks() func(fate) {
	const id = "ffff.locked"
	s := x.from.records.site
	x.fill(formerLife, lockedKeys...)
	x.sleep(time.Second)
	defer x.slowDown(s, x.high, 500*time.Millisecond)()
	cut := make(chan func(), 1)
	time.AfterFunc(100*time.Millisecond, func() { cut <- x.cutApart(s, []string{x.low}, s, []string{x.high}) })
	x.pay(x.from.records, id).CommitAsync(x.ctx) // its answer is cut off too
	x.redis(x.from.records, x.high, append(forEach(lockedKeys, "PERSIST %s"), hset(lockFlag, 1, "set"))...)
	x.holds = append(x.holds, <-cut)
	x.sleep(time.Second)
	return func(f fate) {
		x.equal("the committing shard has its part", f == kept, len(x.arrived(lockFlag)) == 1)
		for _, k := range lockedKeys {
			lasting := slices.DeleteFunc(x.arrived(k), func(f client.Versioned) bool { return !f.Expires.IsZero() })
			x.equal("the lasting fields of "+k, map[fate]int{kept: crossingFields}[f], len(lasting))
		}
		if x.consumer == nil {
			x.payAgain(id)
		}
	}
}

// plantRules leaves passes that would take half a minute.
func (x *crossing) plantRules() func(fate) {
	x.fill(time.Hour, append(deletedKeys, aloneKey)...)
	x.fill(formerLife, slices.Concat(expiredKeys, persistedKeys)...)
	x.sleep(time.Second)
	x.holds = append(x.holds, x.slowDown(x.from.records.site, x.low, 150*time.Millisecond))
	began := time.Now().Truncate(time.Millisecond)
	x.redis(x.from.records, x.low, slices.Concat(
		forEach(deletedKeys, "DEL %s"), forEach(expiredKeys, "EXPIRE %s 3600"), forEach(persistedKeys, "PERSIST %s"), []string{hset(ruleFlag, 1, "set")})...)
	same := x.sameFields(expiredKeys[0], persistedKeys[3])
	x.redis(x.from.records, x.low, "DEL "+aloneKey)
	return func(f fate) {
		same(f)
		for _, k := range append(deletedKeys, aloneKey) {
			x.equal("the fields of "+k, 0, len(x.arrived(k)))
		}
		for _, k := range slices.Concat(expiredKeys, persistedKeys) {
			written := slices.DeleteFunc(x.arrived(k), func(f client.Versioned) bool { return f.Written.Before(began) })
			x.equal("the fields of "+k+" that the rule has written", crossingFields, len(written))
		}
	}
}

// plantWipe hides a record by a wipe that has not been swept, and writes its neighbour again afterwards.
func (x *crossing) plantWipe() func(fate) {
	table, hashKeys, wiped := x.from.records.table(), lowKeys("wiped", 1), []byte(cellName(crossingFields))
	x.succeeds(table.Set(x.ctx, []byte(hashKeys[1]), wiped, nil))
	x.succeeds(table.Wipe(x.ctx, client.Wipe{SortKey: wiped}))
	x.succeeds(table.Set(x.ctx, []byte(hashKeys[0]), wiped, nil))
	return func(fate) {
		x.equal("the later record", 1, len(x.arrived(hashKeys[0])))
		x.equal("the wiped record", 0, len(x.arrived(hashKeys[1])))
	}
}
