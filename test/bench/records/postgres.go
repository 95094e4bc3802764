//go:build linux

package records

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"os"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/bench/rig"
)

func postgresFlag(l *rig.Lab) *string {
	return l.String("postgres", rig.FindPostgres(), "directory of postgres and initdb; empty = the PATH")
}

func (c *contest) newPostgres(bin, dataSet, schema string) *server {
	s := c.newServer("PostgreSQL", dataSet, c.postgres(bin, schema))
	s.settle = settlePostgres
	return s
}

// postgres launches a PostgreSQL that is set up for an SSD and for short prepared statements. It syncs its commits.
func (c *contest) postgres(bin, schema string) launcher {
	return func(ctx context.Context, s *server) (err error) {
		if err := os.Chmod(c.Dir, 0o711); err != nil { // it may run as another user
			return err
		}
		s.Cluster, err = s.lab.Postgres(bin, fmt.Sprint("shared_buffers=", c.cacheMB(), "MB"), fmt.Sprint("maintenance_work_mem=", c.memoryMB/4, "MB"),
			fmt.Sprint("max_connections=", c.callers+100), "max_wal_size=4GB", "checkpoint_timeout=1h", "random_page_cost=1.1", "jit=off", "plan_cache_mode=force_generic_plan")
		if err != nil || !s.fresh {
			return err
		}
		return runSQL(ctx, s, schema)
	}
}

// postgresConn runs prepared statements, with parameters and results in the binary format.
type postgresConn struct {
	conn     *pgconn.PgConn
	prepared map[string]*pgconn.StatementDescription
}

func (s *server) postgresURL() string {
	return fmt.Sprintf("postgres://%s@%s/postgres?sslmode=disable", rig.PostgresUser, s.Addrs[0])
}

func connectPostgres(ctx context.Context, s *server) (*postgresConn, error) {
	conn, err := pgconn.Connect(ctx, s.postgresURL())
	if err != nil {
		return nil, err
	}
	s.onClose(func() error { return conn.Close(ctx) })
	return &postgresConn{conn, map[string]*pgconn.StatementDescription{}}, nil
}

// runSQL runs statements on a connection of their own, each as one transaction.
func runSQL(ctx context.Context, s *server, statements ...string) error {
	c, err := connectPostgres(ctx, s)
	for i := 0; i < len(statements) && err == nil; i++ {
		err = c.conn.Exec(ctx, statements[i]).Close()
	}
	return err
}

var binaryFormat = []int16{1}

// query passes each row to visit, which must not keep it, and returns how many were read or written.
func (c *postgresConn) query(ctx context.Context, sql string, visit func(row [][]byte), params ...[]byte) (rows int64, err error) {
	if c.prepared[sql] == nil {
		if c.prepared[sql], err = c.conn.Prepare(ctx, fmt.Sprint("s", len(c.prepared)), sql, nil); err != nil {
			return 0, err
		}
	}
	result := c.conn.ExecStatement(ctx, c.prepared[sql], params, binaryFormat, binaryFormat)
	for result.NextRow() {
		visit(result.Values())
	}
	tag, err := result.Close()
	return tag.RowsAffected(), err
}

// write runs a statement that must change one row.
func (c *postgresConn) write(ctx context.Context, sql string, params ...[]byte) error {
	rows, err := c.query(ctx, sql, nil, params...)
	if err == nil && rows != 1 {
		err = fmt.Errorf("%s: %d rows have changed", sql, rows)
	}
	return err
}

// number runs a statement that returns a bigint.
func (c *postgresConn) number(ctx context.Context, sql string, params ...[]byte) (n int64, err error) {
	_, err = c.query(ctx, sql, func(row [][]byte) { n = int64(binary.BigEndian.Uint64(row[0])) }, params...)
	return n, err
}

// load copies rows into the table, in the binary format of COPY.
func (c *postgresConn) load(ctx context.Context, rows []client.Row) error {
	const header, threeFields, trailer = "PGCOPY\n\xff\r\n\x00" + "\x00\x00\x00\x00\x00\x00\x00\x00", "\x00\x03", "\xff\xff"
	data := []byte(header)
	for _, row := range rows {
		data = append(data, threeFields...)
		for _, field := range [][]byte{row.HashKey, row.SortKey, row.Value} {
			data = append(binary.BigEndian.AppendUint32(data, uint32(len(field))), field...)
		}
	}
	_, err := c.conn.CopyFrom(ctx, bytes.NewReader(append(data, trailer...)), "copy bench from stdin (format binary)")
	return err
}

// settlePostgres builds the index of the keys after the load, which leaves it compact, and vacuums, so that counts need only the index.
func settlePostgres(ctx context.Context, s *server) error {
	return runSQL(ctx, s, "create unique index if not exists keys on bench (hash_key, sort_key)", "vacuum (analyse, index_cleanup on)", "checkpoint")
}

const upsert = "insert into bench values ($1, $2, $3) on conflict (hash_key, sort_key) do update set value = excluded.value"

const feedsSchema = "create table bench (hash_key bytea not null, sort_key bytea not null, value bytea not null)"

// postgresFeeds keeps each record in a row.
type postgresFeeds struct{ *postgresConn }

func connectPostgresFeeds(ctx context.Context, s *server) (feedClient, error) {
	c, err := connectPostgres(ctx, s)
	return postgresFeeds{c}, err
}

const selectFeed = "select sort_key, value from bench where hash_key = $1 "

var postgresReads = [...]string{
	opGet:    selectFeed + "and sort_key = $2",
	opFirst:  fmt.Sprint(selectFeed, "order by sort_key limit ", pageRecords),
	opNewest: fmt.Sprint(selectFeed, "order by sort_key desc limit ", pageRecords),
	opWhole:  selectFeed + "order by sort_key",
}

func (c postgresFeeds) read(ctx context.Context, r *reading) error {
	params := [][]byte{r.hashKey}
	if r.op == opGet {
		params = append(params, r.sortKey)
	}
	_, err := c.query(ctx, postgresReads[r.op], func(row [][]byte) { r.add(row[0], row[1]) }, params...)
	return err
}

func (c postgresFeeds) count(ctx context.Context, hashKey []byte) (int64, error) {
	return c.number(ctx, "select count(*) from bench where hash_key = $1", hashKey)
}

func (c postgresFeeds) put(ctx context.Context, hashKey, sortKey, value []byte) error {
	return c.write(ctx, upsert, hashKey, sortKey, value)
}

const ordersSchema = "create table bench (hash_key bytea not null, sort_key bytea not null, value jsonb not null)"

// postgresOrders keeps each document as jsonb.
type postgresOrders struct{ *postgresConn }

func connectPostgresOrders(ctx context.Context, s *server) (ordersClient, error) {
	c, err := connectPostgres(ctx, s)
	return postgresOrders{c}, err
}

// jsonb returns the binary format of a document, which is a version and its text.
func jsonb(text []byte) []byte { return append([]byte{1}, text...) }

func bigint(n int) []byte { return binary.BigEndian.AppendUint64(nil, uint64(n)) }

func (c postgresOrders) load(ctx context.Context, rows []client.Row) error {
	for i := range rows {
		rows[i].Value = jsonb(rows[i].Value)
	}
	return c.postgresConn.load(ctx, rows)
}

func (c postgresOrders) where(ctx context.Context, clause string, visit visitor, params ...[]byte) error {
	_, err := c.query(ctx, "select * from bench where "+clause, func(row [][]byte) { visit(row[1], row[2]) }, params...)
	return err
}

func (c postgresOrders) get(ctx context.Context, hashKey, sortKey []byte, visit visitor) error {
	return c.where(ctx, "hash_key = $1 and sort_key = $2", visit, hashKey, sortKey)
}

func (c postgresOrders) put(ctx context.Context, hashKey, sortKey, value []byte) error {
	return c.write(ctx, upsert, hashKey, sortKey, jsonb(value))
}

func (c postgresOrders) update(ctx context.Context, hashKey, sortKey []byte, field, text string) error {
	return c.write(ctx, "update bench set value = jsonb_set(value, '{"+field+"}', to_jsonb($3::text)) where hash_key = $1 and sort_key = $2", hashKey, sortKey, []byte(text))
}

const statusSQL, placedAtSQL = "(value->>'status')", "((value->'placed_at')::bigint)"

const totalSQL = "(value->'total')::bigint"

var newestOpenSQL = fmt.Sprintf("%s = 'open' and %s <= $1 order by %[2]s desc limit %d", statusSQL, placedAtSQL, queryOrders)

func (c postgresOrders) newestOpen(ctx context.Context, until int, visit visitor) error {
	return c.where(ctx, newestOpenSQL, visit, bigint(until))
}

func (c postgresOrders) countOpen(ctx context.Context, from, before int) (int64, error) {
	const where = statusSQL + " = 'open' and " + placedAtSQL + " >= $1 and " + placedAtSQL + " < $2"
	return c.number(ctx, "select count(*) from bench where "+where, bigint(from), bigint(before))
}

func (c postgresOrders) oldestQueued(ctx context.Context, visit visitor) error {
	return c.where(ctx, statusSQL+" = 'queued' order by "+placedAtSQL+" limit 1", visit)
}

func (c postgresOrders) withTotal(ctx context.Context, total int, visit visitor) error {
	return c.where(ctx, totalSQL+" = $1", visit, bigint(total))
}

func (c postgresOrders) placedAt(ctx context.Context, when int, visit visitor) error {
	return c.where(ctx, placedAtSQL+" = $1", visit, bigint(when))
}

func (c postgresOrders) countWithTotal(ctx context.Context, total int) (int64, error) {
	return c.number(ctx, "select count(*) from bench where "+totalSQL+" = $1", bigint(total))
}

func (c postgresOrders) sumOfTotals(ctx context.Context) (int64, error) {
	return c.number(ctx, "select sum("+totalSQL+")::bigint from bench")
}

// setIndex builds without blocking writes, as Arion does.
func (c postgresOrders) setIndex(ctx context.Context, wanted bool) error {
	sql := "drop index if exists by_status"
	if wanted {
		sql = "create index concurrently if not exists by_status on bench (" + statusSQL + ", " + placedAtSQL + ")"
	}
	return c.conn.Exec(ctx, sql).Close()
}
