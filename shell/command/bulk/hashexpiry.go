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
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/walk"
	"github.com/arionkv/arion/shell/transfer"
)

// A hash of Redis can expire as a whole, and its clients extend or remove that expiry with one command. As the TTL
// of each record it would be out of their reach: EXPIRE would succeed, and the fields would still vanish. Only
// Redis's protocol can set the expiry of a hash. So the records are written without it, and PEXPIREAT follows.

// hashExpiries gives hashes their expiries, if the table is served to Redis's clients. Otherwise each field keeps
// the expiry as its own.
type hashExpiries struct {
	c     *cli.Run
	table *client.Table
	id    walk.TableNumber
	pool  *redis.Pool // nil if the table is not served
	// perField says that fields were given the expiry of their hash.
	perField bool
}

const (
	// expiryConnections work at once, since each command of a connection waits for the disks.
	expiryConnections = 32
	// expiryAttempts lets a command outlast the loss of a server. PEXPIREAT can be repeated.
	expiryAttempts = 3
)

func newHashExpiries(c *cli.Run, t *client.Table, id walk.TableNumber, settings *setting.Values) *hashExpiries {
	h := &hashExpiries{c: c, table: t, id: id}
	// A default TTL would become the own expiry of each field that is written without one.
	if database, err := strconv.Atoi(settings.Redis.Database); err == nil && settings.DefaultTTL == 0 {
		h.pool = &redis.Pool{MaxIdle: expiryConnections, DialContext: func(ctx context.Context) (redis.Conn, error) { return h.dial(ctx, database) }}
	}
	return h
}

// dial connects to a random leader of the table, and logs in as the session does. Every server takes every key.
func (h *hashExpiries) dial(ctx context.Context, database int) (redis.Conn, error) {
	cluster, s := h.table.Client(), h.c.Session
	routing, err := cluster.QueryRouting(ctx, h.table.Name())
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
	return redis.DialContext(ctx, "tcp", leaders[rand.N(len(leaders))], options...)
}

func (h *hashExpiries) do(ctx context.Context, command string, args ...any) (n int64, err error) {
	for range expiryAttempts {
		err = h.c.Brief(ctx, func(ctx context.Context) error {
			conn, err := h.pool.GetContext(ctx)
			if err != nil {
				return err
			}
			defer func() { _ = conn.Close() }() // it returns to the pool, or has failed already
			n, err = redis.Int64(redis.DoContext(conn, ctx, command, args...))
			return err
		})
		if err == nil || ctx.Err() != nil {
			return n, ctx.Err()
		}
	}
	return 0, fmt.Errorf("the expiry of the hash %.60q cannot be set: %w", args[0], err)
}

// around returns a target that writes through write, and then sets the expiries of the hashes.
func (h *hashExpiries) around(write importTarget) importTarget {
	return func(ctx context.Context, batch []transfer.Record) (map[int]error, error) {
		ofHash := slices.ContainsFunc(batch, func(r transfer.Record) bool { return r.Hash != nil })
		if !ofHash || h.pool == nil {
			h.perField = h.perField || ofHash
			return write(ctx, batch)
		}
		batch, hashes := withoutHashExpiries(batch)
		// This shows that the connection works, before anything is written without its expiry. And the first hash may
		// go on from the last batch. Its new fields then inherit the expiry, which is costly to set again.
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
		if err := group.Wait(); err != nil {
			return nil, err
		}
		err = h.id.Check(ctx, h.c, h.table)
		if errors.Is(err, client.ErrTableReplaced) {
			keys := cli.Mapped(hashes, func(r transfer.Record) string { return string(r.HashKey) })
			h.c.PrintWarnings([]string{fmt.Sprintf("the other table may have got the expiries of these keys: %q", keys)})
		}
		return refused, err
	}
}

// withoutHashExpiries returns a copy of a batch in which fields have only their own expiries, and one record of each
// hash that expires.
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

func (h *hashExpiries) warnings() []string {
	if !h.perField {
		return nil
	}
	return []string{"the expiry of a hash became the TTL of each of its records, which Redis's EXPIRE and PERSIST do not extend; " +
		"for Redis's clients, load the data into a table that has redis.database and no default_ttl"}
}

func (h *hashExpiries) close() {
	if h.pool != nil {
		_ = h.pool.Close() // every command has been answered
	}
}
