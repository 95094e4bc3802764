//go:build linux

package records

import (
	"context"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/bench/load"
	"github.com/arionkv/arion/test/bench/rig"
)

const (
	// functionRecords is the size of a batch, of a job's table, and of a page.
	functionRecords = 500
	incrementModule = "function increment(r) r.n = r.n + 1 aerospike:update(r) end"
)

// aerospikeTables gives the number of records in each namespace.
var aerospikeTables = map[string]int{"few": functionRecords, "small": 3000, "large": 30_000}

// aerospikeRow is a row of the case Aerospike. It has either call or whole.
type aerospikeRow struct {
	name, title, table string
	writes             bool
	// call is made by all callers, for one record.
	call func(table string, n int) aerospike.Message
	// whole is made by one caller, and covers all records of the table.
	whole func(c aerospikeConn, table string) error
}

func (r aerospikeRow) String() string { return r.name }

var aerospikeRows = []aerospikeRow{
	{name: "scan", title: "records of a scan of 3,000", table: "small", whole: scanInPages(0)},
	{name: "pages", title: "the same in pages of 500", table: "small", whole: scanInPages(functionRecords)},
	{name: "large-pages", title: "30,000 in pages of 500", table: "large", whole: scanInPages(functionRecords)},
	{name: "get", title: "get", table: "large", call: aerospikeGet},
	{name: "put", title: "put", table: "large", call: aerospikePut, writes: true},
	{name: "batch", title: "records of a batch with a Lua function", table: "few", whole: applyInBatch, writes: true},
	{name: "job", title: "records of a job with a Lua function", table: "few", whole: applyInJob, writes: true},
}

// Aerospike declares the loads of Aerospike's protocol, on one replica of eight shards. Further builds of Arion get
// columns too, and so does a second server of the program under test, which shows the noise.
func Aerospike(l *rig.Lab) func(context.Context) error {
	c := newContest(l)
	var rows []aerospikeRow
	rig.List(l, &rows, "rows", "*", fmt.Sprint("patterns among ", aerospikeRows), rig.Among(aerospikeRows...))
	builds := buildsFlag(l)
	return func(ctx context.Context) error {
		defer c.finish()
		conns := map[*server][]aerospikeConn{}
		for i, b := range builds() {
			s := c.newServer(b.title, "aerospike", c.aerospikeServer(b.program))
			s.underTest = true
			if i > 0 {
				s.base = c.servers[0]
			}
			var err error
			if conns[s], err = c.prepareAerospike(ctx, s); err != nil {
				return fmt.Errorf("%s: %w", s.name, err)
			}
		}
		for _, r := range rows {
			h := heat{title: r.title, writes: r.writes}
			for _, s := range c.servers {
				run := func(length time.Duration) (*load.Result, error) { return r.run(ctx, conns[s], length) }
				h.entries = append(h.entries, entry{s.name, s, run})
			}
			if err := c.measure(ctx, h); err != nil {
				return err
			}
		}
		return nil
	}
}

func (c *contest) aerospikeServer(program string) launcher {
	var tables []rig.Table
	for name := range aerospikeTables {
		tables = append(tables, rig.Table{Name: name, Shards: 8, Envs: map[string]string{setting.ModelName: "bins"}})
	}
	return c.arion(program, 1, 1, tables...)
}

// prepareAerospike starts and loads a server, and returns a connection for each caller.
func (c *contest) prepareAerospike(ctx context.Context, s *server) ([]aerospikeConn, error) {
	err := c.start(ctx, s)
	conns := make([]aerospikeConn, c.callers)
	for i := 0; i < len(conns) && err == nil; i++ {
		conns[i].socket, err = s.dial(ctx)
	}
	if err != nil {
		return nil, err
	}
	return conns, s.fill(ctx, func() error {
		for table, records := range aerospikeTables {
			for first := 0; first < records; first += functionRecords {
				if err := conns[0].batch(table, first, aerospikePut); err != nil {
					return err
				}
			}
		}
		content := base64.StdEncoding.EncodeToString([]byte(incrementModule))
		answer, err := conns[0].info("udf-put:filename=bench.lua;content=" + content)
		if err == nil && answer != "ok" {
			err = fmt.Errorf("register the module: %s", answer)
		}
		return err
	})
}

func (r aerospikeRow) run(ctx context.Context, conns []aerospikeConn, length time.Duration) (*load.Result, error) {
	records := aerospikeTables[r.table]
	if r.call == nil {
		return perRecord(ctx, length, func() (int, error) { return records, r.whole(conns[0], r.table) })
	}
	return load.Plan{Callers: len(conns), Records: records, Length: length}.Run(ctx, func(c *load.Caller) error {
		return c.Repeat(func(n int) error { return conns[c.Number].call(r.call(r.table, n)) })
	})
}

func aerospikeRequest(table string) aerospike.Message {
	m := aerospike.Message{Timeout: uint32(waitTimeout.Milliseconds())}
	m.AddField(aerospike.FieldNamespace, []byte(table))
	m.AddField(aerospike.FieldSet, []byte(tableName))
	return m
}

func aerospikeRecord(table string, n int) aerospike.Message {
	m := aerospikeRequest(table)
	m.AddField(aerospike.FieldDigest, aerospike.Digest(tableName, append([]byte{bins.ParticleInteger}, bigint(n)...)))
	return m
}

func aerospikeGet(table string, n int) aerospike.Message {
	m := aerospikeRecord(table, n)
	m.Info1 = aerospike.Info1Read | aerospike.Info1GetAll
	return m
}

func aerospikePut(table string, n int) aerospike.Message {
	m := aerospikeRecord(table, n)
	m.Info2, m.OpCount = aerospike.Info2Write, 1
	m.Ops = aerospike.AppendOp(nil, bins.OpWrite, bins.ParticleInteger, "n", bigint(n))
	return m
}

func withFunction(m aerospike.Message) aerospike.Message {
	m.Info2 = aerospike.Info2Write
	m.AddField(aerospike.FieldModule, []byte("bench"))
	m.AddField(aerospike.FieldFunction, []byte("increment"))
	return m
}

func applyInBatch(c aerospikeConn, table string) error {
	return c.batch(table, 0, func(table string, n int) aerospike.Message {
		return withFunction(aerospikeRecord(table, n))
	})
}

func applyInJob(c aerospikeConn, table string) error {
	m, id := withFunction(aerospikeRequest(table)), rand.Int()
	m.AddField(aerospike.FieldQueryID, bigint(id))
	m.AddField(aerospike.FieldFunctionMode, []byte{aerospike.FunctionInBackground})
	if err := c.call(m); err != nil {
		return err
	}
	for ; ; time.Sleep(10 * time.Millisecond) {
		status, err := c.info(fmt.Sprint("query-show:id=", id))
		switch {
		case err != nil:
			return err
		case strings.Contains(status, "status=active"):
		case strings.Contains(status, fmt.Sprintf("recs-succeeded=%d:", aerospikeTables[table])):
			return nil
		default:
			return fmt.Errorf("the job has not written every record: %s", status)
		}
	}
}

// scanInPages scans a table as Aerospike's clients do, with a cursor for each partition. The size 0 means one page.
func scanInPages(size int) func(aerospikeConn, string) error {
	return func(c aerospikeConn, table string) error {
		var cursors [aerospike.Partitions][]byte
		seen, total := map[string]bool{}, 0
		for more := true; more; {
			count, err := c.stream(scanAfter(table, &cursors, size), func(m *aerospike.Message) {
				digest := m.Fields.Get(aerospike.FieldDigest)
				cursors[aerospike.PartitionOf(digest)], seen[string(digest)] = digest, true
			})
			if err != nil {
				return err
			}
			more, total = size > 0 && count == size, total+count
		}
		if want := aerospikeTables[table]; total != want || len(seen) != want {
			return fmt.Errorf("the scan has returned %d records, %d of them distinct, instead of %d", total, len(seen), want)
		}
		return nil
	}
}
