//go:build linux

package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/bench/rig"
)

const (
	tableName = "bench"
	replicas  = 3
	// kvrocksCache is the size of its block cache, which holds all that these cases read.
	kvrocksCache = 256 << 20
)

// store is a running Arion or Kvrocks, with connections to it.
type store struct {
	*rig.Stores
	address string // for Redis's protocol
	redis   *conn
	// These are nil for Kvrocks.
	admin *admin.Admin
	table *client.Table
}

// withKvrocks runs use on a new Kvrocks.
func withKvrocks(o *options, use func(*store) error) error {
	return inDir(o, func(dir string) (err error) {
		s := new(store)
		if s.Stores, s.address, err = rig.StartKvrocks(o.kvrocks, dir, o.port, kvrocksCache); err != nil {
			return err
		}
		defer s.Kill()
		return s.connected(use)
	})
}

// withArion runs use on a new cluster, whose table has one shard and keeps its changes for so many seconds.
func withArion(ctx context.Context, o *options, keepChanges int, use func(*store) error) error {
	return inDir(o, func(dir string) error {
		c, err := rig.Start(rig.Options{Arion: o.arion, Dir: dir, Port: o.port, Replicas: replicas})
		if err != nil {
			return err
		}
		defer c.Kill()
		envs := map[string]string{setting.Shards: "1", setting.RedisDatabase: "0", setting.KeepChanges: strconv.Itoa(keepChanges)}
		if err := c.CreateTableWith(ctx, tableName, admin.CreateOptions{Replicas: replicas, Envs: envs}); err != nil {
			return err
		}
		cl, err := client.Open(ctx, []string{c.Meta()})
		if err != nil {
			return err
		}
		defer cl.Close()
		s := &store{Stores: &c.Stores, admin: admin.New(cl), table: cl.Table(tableName)}
		shard, err := s.shard(ctx)
		if err != nil {
			return err
		}
		s.address = shard.Leader
		return s.connected(use)
	})
}

func inDir(o *options, use func(dir string) error) error {
	dir, err := os.MkdirTemp(o.dir, "arion-keys-")
	if err != nil {
		return err
	}
	return errors.Join(use(dir), os.RemoveAll(dir))
}

func (s *store) connected(use func(*store) error) (err error) {
	if s.redis, err = dial(s.address); err != nil {
		return err
	}
	defer s.redis.Close()
	return use(s)
}

func (s *store) shard(ctx context.Context) (admin.Shard, error) {
	shards, err := s.admin.Shards(ctx, tableName)
	if err != nil || len(shards) != 1 {
		return admin.Shard{}, errors.Join(errors.New("the table's shard is unknown"), err)
	}
	return shards[0], nil
}

// moveLeader makes a follower the leader, which has never read the key.
func (s *store) moveLeader(ctx context.Context) error {
	shard, err := s.shard(ctx)
	if err != nil {
		return err
	}
	return s.admin.MoveLeader(ctx, shard.Name, shard.Followers[0])
}

// conn is a connection in Redis's protocol.
type conn struct {
	net.Conn
	in *bufio.Reader
}

func dial(address string) (*conn, error) {
	c, err := net.Dial("tcp", address)
	if err != nil {
		return nil, err
	}
	return &conn{c, bufio.NewReader(c)}, nil
}

// do sends a command, and returns the first line of the reply without its end.
func (c *conn) do(words ...string) (string, error) {
	request := fmt.Appendf(nil, "*%d\r\n", len(words))
	for _, w := range words {
		request = fmt.Appendf(request, "$%d\r\n%s\r\n", len(w), w)
	}
	if _, err := c.Write(request); err != nil {
		return "", err
	}
	return c.reply()
}

// expect is do for a command whose reply is known.
func (c *conn) expect(want string, words ...string) error {
	got, err := c.do(words...)
	if err == nil && got != want {
		return fmt.Errorf("%s answers %q, not %q", words[0], got, want)
	}
	return err
}

func (c *conn) reply() (string, error) {
	line, err := c.in.ReadString('\n')
	if err != nil {
		return "", err
	}
	line = strings.TrimSpace(line)
	n, _ := strconv.Atoi(line[1:]) // of the kinds that have a length
	switch {
	case line[0] == '-':
		err = errors.New(line[1:])
	case line[0] == '$' && n >= 0:
		_, err = io.CopyN(io.Discard, c.in, int64(n+len("\r\n")))
	case line[0] == '*':
		for ; n > 0 && err == nil; n-- {
			_, err = c.reply()
		}
	}
	return line, err
}
