//go:build linux

package records

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/bench/load"
)

func (c *contest) kvrocks(binary string, settings ...any) launcher {
	settings = append([]any{"--rocksdb.block_cache_size", c.cacheMB()}, settings...)
	return func(_ context.Context, s *server) (err error) {
		s.Cluster, err = s.lab.Kvrocks(binary, settings...)
		return err
	}
}

// redisFeeds keeps each feed in a hash.
type redisFeeds struct {
	*socket
	field, value []byte
}

func connectRedis(ctx context.Context, s *server) (feedClient, error) {
	conn, err := s.dial(ctx)
	if err != nil {
		return nil, err
	}
	c := &redisFeeds{socket: conn}
	_, err = c.do("EXISTS", feedPrefix) // Arion closes a connection that does not show its protocol
	return c, err
}

// The arguments of HRANGEBYLEX, which is Kvrocks's own command.
var redisRanges = [...][][]byte{
	opFirst:  bytes.Fields(fmt.Append(nil, "- + LIMIT 0 ", pageRecords)),
	opNewest: bytes.Fields(fmt.Append(nil, "+ - REV LIMIT 0 ", pageRecords)),
}

func (c *redisFeeds) read(_ context.Context, r *reading) (err error) {
	var n int64
	switch r.op {
	case opGet:
		c.queue("HGET", r.hashKey, r.sortKey)
		n, err = 1, c.flush()
	case opWhole:
		n, err = c.do("HGETALL", r.hashKey)
	default:
		n, err = c.do("HRANGEBYLEX", r.hashKey, redisRanges[r.op]...)
	}
	for i := 0; i < int(n) && err == nil; i++ {
		switch {
		case r.op == opGet:
			c.value, err = c.bulk(c.value)
			r.add(r.sortKey, c.value)
		case i%2 == 0:
			c.field, err = c.bulk(c.field)
		default:
			c.value, err = c.bulk(c.value)
			r.add(c.field, c.value)
		}
	}
	return err
}

func (c *redisFeeds) count(_ context.Context, hashKey []byte) (int64, error) {
	return c.do("HLEN", hashKey)
}

func (c *redisFeeds) put(_ context.Context, hashKey, sortKey, value []byte) error {
	_, err := c.do("HSET", hashKey, sortKey, value)
	return err
}

// load sends a batch as one transaction, since a Kvrocks that syncs would do so for each command.
func (c *redisFeeds) load(_ context.Context, rows []client.Row) error {
	var fields [][]byte
	commands := 0
	c.out = load.AppendCommand(c.out, "MULTI")
	for i, row := range rows {
		fields = append(fields, row.SortKey, row.Value)
		if i+1 == len(rows) || !bytes.Equal(row.HashKey, rows[i+1].HashKey) {
			c.queue("HSET", row.HashKey, fields...)
			fields, commands = fields[:0], commands+1
		}
	}
	c.out = load.AppendCommand(c.out, "EXEC")
	err := c.flush()
	for replies := commands + 2; replies > 0 && err == nil; replies-- {
		err = load.ReadReply(c.in)
	}
	return err
}

func (c *redisFeeds) queue(command string, key []byte, args ...[]byte) {
	c.out = load.AppendCommand(c.out, append([][]byte{[]byte(command), key}, args...)...)
}

// do sends a command, and returns the number that begins its reply.
func (c *redisFeeds) do(command string, key []byte, args ...[]byte) (int64, error) {
	c.queue(command, key, args...)
	if err := c.flush(); err != nil {
		return 0, err
	}
	return c.number()
}

// number reads an integer, or the length of an array or a string. A null is an error.
func (c *redisFeeds) number() (int64, error) {
	line, err := c.in.ReadSlice('\n')
	if err != nil {
		return 0, err
	}
	n, err := strconv.ParseInt(string(bytes.TrimSpace(line[1:])), 10, 64)
	if err != nil || n < 0 {
		return 0, fmt.Errorf("unexpected reply %q", line)
	}
	return n, nil
}

// bulk reads a string into buf.
func (c *redisFeeds) bulk(buf []byte) ([]byte, error) {
	n, err := c.number()
	if err != nil {
		return nil, err
	}
	size := int(n) + len("\r\n")
	buf = slices.Grow(buf[:0], size)[:size]
	_, err = io.ReadFull(c.in, buf)
	return buf[:n], err
}
