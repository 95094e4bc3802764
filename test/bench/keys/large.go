package keys

import (
	"context"
	"errors"
	"fmt"
	"log"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/bench/report"
)

// fillBatch is the number of fields that one command adds to a large key.
const fillBatch = 5000

// large is the single calls on large keys of one store, in their order.
type large struct {
	*store
	ctx     context.Context
	records int
	err     error // the first; all later steps do nothing
	results *report.Table
	column  string
}

func (l *large) fill(key string, fields int) {
	for from := 0; from < fields && l.err == nil; from += fillBatch {
		words, records := []string{"HSET", key}, []client.Record(nil)
		for i := from; i < min(from+fillBatch, fields); i++ {
			words, records = append(words, string(sortKey(i)), "v"), append(records, client.Record{SortKey: sortKey(i), Value: []byte("v")})
		}
		if l.table != nil { // which is quicker, since it does not count the new fields
			l.err = l.table.MultiSet(l.ctx, []byte(key), records)
		} else {
			_, l.err = l.redis.do(words...)
		}
	}
}

// note makes a row of the report, with the median of so many calls.
func (l *large) note(name string, times int, call func(i int) error) {
	var all []time.Duration
	for i := 0; i < times && l.err == nil; i++ {
		if err := timed(&all, func() error { return call(i) }); err != nil {
			l.err = fmt.Errorf("%s: %w", name, err)
		}
	}
	l.row(name, report.Quantile(all, 0.5))
}

// row also prints the figure at once, since the whole takes minutes.
func (l *large) row(name string, d time.Duration) {
	l.results.Set(name, l.column, report.Milliseconds(d))
	log.Printf("%s: %s", name, report.Milliseconds(d))
}

func (l *large) command(name, want string, words ...string) {
	l.note(name, 1, func(int) error { return l.redis.expect(want, words...) })
}

// settle waits until a feed has been told of all records of a key, for which its next write waits.
func (l *large) settle(key string) {
	if l.err == nil {
		l.err = l.write(key)
	}
}

// write changes nothing. It is repeated for as long as the key is busy.
func (l *large) write(key string) error {
	for {
		if _, err := l.redis.do("HDEL", key, "absent"); err == nil || !strings.HasPrefix(err.Error(), "ERR busy") {
			return err
		}
	}
}

// afterwards measures what a key costs that has no fields, or had many.
func (l *large) afterwards(key, what string) {
	const times = 21
	l.note("`HGET` "+what, times, func(int) error { return l.redis.expect("$-1", "HGET", key, "absent") })
	l.note("`HSET` "+what, times, func(i int) error { return l.redis.expect(":1", "HSET", key, "new"+strconv.Itoa(i), "v") })
}

// beside runs steps while another connection writes another key, and notes how long that had to wait.
func (l *large) beside(name string, steps func()) {
	other, err := dial(l.address)
	if l.err = errors.Join(l.err, err); err != nil {
		return
	}
	defer other.Close()
	var waits []time.Duration
	var done atomic.Bool
	ended := make(chan error)
	go func() {
		var err error
		for err == nil && !done.Load() {
			err = timed(&waits, func() error { return other.expect("+OK", "SET", "other", "v") })
		}
		ended <- err
	}()
	steps()
	done.Store(true)
	l.err = errors.Join(l.err, <-ended)
	l.row("p99 of "+name, report.Quantile(waits, 0.99))
	l.row("slowest of "+name, report.Quantile(waits, 1))
}

// countInTransaction reads all fields of a key for WATCH, and twice more in a transaction that writes.
func (l *large) countInTransaction(key string) error {
	return errors.Join(l.redis.expect("+OK", "WATCH", key), l.redis.expect("+OK", "MULTI"),
		l.redis.expect("+QUEUED", "HSET", key, string(sortKey(0)), "w"), l.redis.expect("+QUEUED", "HLEN", key), l.redis.expect("*2", "EXEC"))
}

// expireInTransaction changes the expiry of a key together with another key.
func (l *large) expireInTransaction(key string) error {
	return errors.Join(l.redis.expect("+OK", "MULTI"), l.redis.expect("+QUEUED", "INCR", "renewals"),
		l.redis.expect("+QUEUED", "EXPIRE", key, "7200"), l.redis.expect("*2", "EXEC"))
}

func (l *large) run() {
	l.afterwards("small", "of a new key")
	l.fill("a", l.records)
	l.beside("the writes of another key during that", func() {
		l.note("`WATCH`, and a `MULTI` of `HSET` and `HLEN`", 3, func(int) error { return l.countInTransaction("a") })
	})
	l.beside("the writes of another key meanwhile", func() {
		l.command("`EXPIRE`", ":1", "EXPIRE", "a", "3600")
		l.note("the key's next write, after `EXPIRE`", 1, func(int) error { return l.write("a") })
		l.note("`EXPIRE` in a `MULTI` on two keys", 1, func(int) error { return l.expireInTransaction("a") })
		l.settle("a")
		l.command("`PERSIST`", ":1", "PERSIST", "a")
		l.settle("a")
		l.command("`DEL`", ":1", "DEL", "a")
		l.note("the key's next write, after `DEL`", 1, func(int) error { return l.write("a") })
	})
	l.afterwards("a", "after `DEL`")

	l.fill("b", l.records/10)
	l.command("`PEXPIRE`, a tenth of the fields", ":1", "PEXPIRE", "b", "100")
	time.Sleep(200 * time.Millisecond)
	l.settle("b")
	l.afterwards("b", "after they have expired")
	l.fill("c", l.records/10)
	l.command("`SET`, a tenth of the fields", "+OK", "SET", "c", "v")
	l.note("the next `SET`", 1, func(int) error { return l.redis.expect("+OK", "SET", "c", "w") })
	if l.table != nil {
		l.ranges()
	}
}

// ranges deletes all but the last ten records with the Go client.
func (l *large) ranges() {
	all, first := client.Range{Stop: sortKey(l.records - read)}, client.RangeOptions{MultiGetOptions: client.MultiGetOptions{MaxCount: read}}
	l.fill("d", l.records)
	l.note("`ClearRange`", 1, func(int) error { return l.table.ClearRange(l.ctx, []byte("d"), all) })
	l.note("the next read", 1, func(int) error {
		got, err := l.table.MultiGetRange(l.ctx, []byte("d"), first)
		if err == nil && (len(got.Records) != read || string(got.Records[0].SortKey) != string(all.Stop)) {
			return errors.New("the range is not deleted")
		}
		return err
	})
	l.settle("d")
	l.fill("e", l.records)
	l.note("`DelRange`, which counts", 1, func(int) error {
		n, err := l.table.DelRange(l.ctx, []byte("e"), all)
		if err == nil && n != int64(l.records-read) {
			return fmt.Errorf("it has counted %d records", n)
		}
		return err
	})
}

func measureLarge(ctx context.Context, o *options) error {
	t := report.NewTable("")
	measure := func(column string) func(*store) error {
		return func(s *store) error {
			l := &large{store: s, ctx: ctx, records: o.records, results: t, column: column}
			l.run()
			return l.err
		}
	}
	const keepChanges = 3600
	err := withArion(ctx, o, 0, measure("Arion"))
	if err == nil {
		err = withArion(ctx, o, keepChanges, measure("Arion with a feed"))
	}
	if err == nil && o.kvrocks != "" {
		err = withKvrocks(o, measure("Kvrocks"))
	}
	if err == nil {
		fmt.Printf("## A key of %d records\n\n%s\n", o.records, t)
	}
	return err
}
