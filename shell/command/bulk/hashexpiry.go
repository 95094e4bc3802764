package bulk

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/gomodule/redigo/redis"
	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/transfer"
	"github.com/arionkv/arion/shell/warn"
)

// A Redis hash can have an expiry as a whole, which clients extend or remove with a single command. If an
// import stored that expiry as the TTL of each record, those commands would not affect it: EXPIRE would
// succeed, but the fields would still expire. The expiry of a hash can only be set through the Redis
// protocol, so the import writes the records without the expiry and then sends PEXPIREAT.

// hashExpiries sets the expiry times of imported Redis hashes. A hash can have its own expiry time only in a
// table that is accessible through the Redis protocol. In any other table, the hash's expiry time is stored as
// the TTL of each field.
type hashExpiries struct {
	c     *cli.Run
	table *client.Table
	pool  *redis.Pool // nil if hash expiries cannot be set through the Redis protocol
	// perField is set once a hash's expiry has been stored as the TTL of its fields.
	perField bool
}

const (
	// expiryConnections is the number of connections used in parallel, since each command blocks its connection
	// until the write is on disk.
	expiryConnections = 32
	// expiryAttempts is the number of attempts per command, so that the import survives the loss of a server.
	// PEXPIREAT is idempotent, so retries are safe.
	expiryAttempts = 3
)

func newHashExpiries(c *cli.Run, t *client.Table, settings *setting.Values) *hashExpiries {
	h := &hashExpiries{c: c, table: t}
	// Skip tables with a default TTL, which would apply to every field that is written without an expiry.
	if database, err := strconv.Atoi(settings.Redis.Database); err == nil && settings.DefaultTTL == 0 {
		h.pool = &redis.Pool{MaxIdle: expiryConnections, DialContext: func(ctx context.Context) (redis.Conn, error) { return h.dial(ctx, database) }}
	}
	return h
}

// dial connects to the leader of a random shard of the table, and logs in with the session's credentials. Any
// server can handle any key.
func (h *hashExpiries) dial(ctx context.Context, database int) (redis.Conn, error) {
	cluster, s := h.table.Client(), h.c.Session
	routing, err := toolapi.Of(cluster).QueryRouting(ctx, h.table.Name())
	if err != nil {
		return nil, err
	}
	var leaders []string
	for _, p := range routing.Partitions {
		if !p.HpPrimary.IsZero() {
			leaders = append(leaders, p.HpPrimary.String())
		} else if !p.Primary.IsZero() {
			leaders = append(leaders, p.Primary.String())
		}
	}
	if len(leaders) == 0 {
		return nil, errors.New("no shard of the table has a leader")
	}
	options := []redis.DialOption{
		redis.DialContextFunc(func(ctx context.Context, _, addr string) (net.Conn, error) { return cluster.Dial(ctx, addr) }),
		redis.DialReadTimeout(s.Timeout), redis.DialWriteTimeout(s.Timeout), redis.DialDatabase(database), redis.DialPassword(cmp.Or(s.Token, s.Password)),
	}
	if s.Token == "" {
		options = append(options, redis.DialUsername(s.User))
	}
	conn, err := redis.DialContext(ctx, "tcp", leaders[rand.N(len(leaders))], options...)
	if err != nil {
		return nil, err
	}
	if err := h.pin(ctx, conn); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}

// pin binds the Redis connection to h.table. If the Redis database number is later assigned to a different
// table, the connection's commands then cannot reach that other table.
func (h *hashExpiries) pin(ctx context.Context, conn redis.Conn) error {
	number, err := h.table.Identify(ctx, 0)
	if err != nil || number == 0 {
		return err
	}
	_, err = redis.DoContext(conn, ctx, "CLIENT", "PIN-TABLE", number)
	return err
}

func (h *hashExpiries) do(ctx context.Context, command string, args ...any) (n int64, err error) {
	for range expiryAttempts {
		err = h.c.Brief(ctx, func(ctx context.Context) error {
			conn, err := h.pool.GetContext(ctx)
			if err != nil {
				return err
			}
			defer func() { _ = conn.Close() }() // the connection returns to the pool, or has already failed
			n, err = redis.Int64(redis.DoContext(conn, ctx, command, args...))
			return err
		})
		if err == nil || ctx.Err() != nil {
			return n, ctx.Err()
		}
	}
	if cause := h.checkTable(ctx); errors.Is(cause, client.ErrTableReplaced) {
		return 0, cause
	}
	return 0, fmt.Errorf("cannot set the expiry of the hash %.60q: %w", args[0], err)
}

// around returns an importTarget that passes each batch to the given target and then sets the expiry times of
// the Redis hashes in the batch.
func (h *hashExpiries) around(write importTarget) importTarget {
	return func(ctx context.Context, batch []transfer.Record) (map[int]error, error) {
		ofHash := slices.ContainsFunc(batch, func(r transfer.Record) bool { return r.Hash != nil })
		if !ofHash || h.pool == nil {
			h.perField = h.perField || ofHash
			return write(ctx, batch)
		}
		batch, hashes := withoutHashExpiries(batch)
		// Reading the first hash's expiry verifies that the connection works before anything is written without
		// its expiry. It also detects a hash that continues from the previous batch. The new fields of such a
		// hash inherit its expiry, which would be expensive to set again.
		at, err := h.do(ctx, "PEXPIRETIME", hashes[0].HashKey)
		if err != nil {
			return nil, err
		}
		if first := hashes[0].Hash.Key; at == first.UnixMilli() && time.Until(first)-clusterAhead(ctx, h.table) > 2*h.c.Session.Timeout {
			hashes = hashes[1:]
		}
		refused, err := write(ctx, batch)
		if err != nil {
			return nil, err
		}
		group, failed := errgroup.WithContext(ctx)
		group.SetLimit(expiryConnections)
		for _, r := range hashes {
			group.Go(func() error {
				_, err := h.do(failed, "PEXPIREAT", r.HashKey, r.Hash.Key.UnixMilli())
				return err
			})
		}
		err = group.Wait()
		if errors.Is(err, client.ErrTableReplaced) {
			h.warnOfSwap(hashes)
		}
		return refused, err
	}
}

func (h *hashExpiries) checkTable(ctx context.Context) error {
	return h.c.Brief(ctx, func(ctx context.Context) error {
		_, err := h.table.Identify(ctx, 0)
		return err
	})
}

func (h *hashExpiries) warnOfSwap(hashes []transfer.Record) {
	keys := cli.Mapped(hashes, func(r transfer.Record) string { return string(r.HashKey) })
	h.c.PrintWarnings(warn.ExpiryChanged.Newf("the former table may lack the expiries of these keys: %q", keys))
}

// withoutHashExpiries returns a copy of batch in which each field has only its own expiry, not that of its
// hash. It also returns one record for each hash that has an expiry.
func withoutHashExpiries(batch []transfer.Record) (changed, hashes []transfer.Record) {
	changed = slices.Clone(batch)
	for i, r := range batch {
		if r.Hash == nil {
			continue
		}
		if changed[i].Expires = r.Hash.Field.Add(time.Second - 1); r.Hash.Field.IsZero() || changed[i].Expires.After(latestExpiry) {
			changed[i].Expires = time.Time{}
		}
		if len(hashes) == 0 || !bytes.Equal(hashes[len(hashes)-1].HashKey, r.HashKey) {
			hashes = append(hashes, r)
		}
	}
	return changed, hashes
}

func (h *hashExpiries) warnings() []warn.Warning {
	if !h.perField {
		return nil
	}
	return []warn.Warning{warn.ExpiryChanged.New(
		"the expiry of a hash became the TTL of each of its records, which Redis's EXPIRE and PERSIST do not extend; " +
			"for Redis's clients, load the data into a table that has redis.database and no default_ttl")}
}

func (h *hashExpiries) close() {
	if h.pool != nil {
		_ = h.pool.Close() // no commands are pending
	}
}
