package system

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/bins"
	kvobject "github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/test/cluster"
)

func orderedValues(t *testing.T, o *client.Ordered) (values string, _ error) {
	for r, err := range o.Scan(t.Context(), "", "") {
		if err != nil {
			return values, err
		}
		values += string(r.Value)
	}
	return values, nil
}

func TestOrderedOperationsStayWithOneTable(t *testing.T) {
	run(t, func(t *testing.T, s scene) {
		ctx := t.Context()
		for _, table := range []string{"users", "other"} {
			s.shell("table create " + table + " --model ordered -r 1 --partitions 4")
			for i := range all {
				_, err := s.admin.Client().Table(table).Ordered().Put(ctx, fmt.Sprint("k", i), []byte(table[:1]))
				require.NoError(t, err)
			}
		}
		swapping := func() *client.Ordered {
			tr := &trial{scene: s, event: (*trial).swap, before: 2, happened: make(chan struct{})}
			return cluster.Connect(t, s.Metas(), tr.clientOptions()...).Table("users").Ordered()
		}
		_, err := orderedValues(t, swapping())
		require.ErrorIs(t, err, client.ErrTableReplaced)
		_, err = swapping().Last(ctx, "")
		require.ErrorIs(t, err, client.ErrTableReplaced)
		users := swapping()
		require.ErrorIs(t, users.DeleteRange(ctx, "a", "z"), client.ErrTableReplaced)

		values, err := orderedValues(t, users)
		require.NoError(t, err)
		require.Regexp(t, fmt.Sprintf("^o{%d}$", all), values)
	})
}

func TestPinnedBinsNeverReachTheOtherTable(t *testing.T) {
	run(t, func(t *testing.T, s scene) {
		ctx := t.Context()
		s.shell("table create users --model bins")
		s.shell("table create other --model bins")
		s.shell("bins operate s k write n=7 --table other")
		record, add := client.BinName("s", "k"), []bins.Op{client.BinAdd("n", 1)}
		calls := map[string]func(*client.Bins) error{
			"scan":     func(b *client.Bins) error { return b.Scan(ctx, "", 0, func(*client.BinRecord) error { return nil }) },
			"truncate": func(b *client.Bins) error { return b.Truncate(ctx, "", time.Time{}) },
			"operate": func(b *client.Bins) error {
				_, err := b.Operate(ctx, record, add, client.BinWrite{})
				return err
			},
			"batch": func(b *client.Bins) error {
				copied := *record
				copied.Bins, copied.Generation = add, 1
				refused, err := b.Restore(ctx, []*client.BinRecord{&copied})
				return cmp.Or(err, refused[0])
			},
		}
		users, open := s.Connect().Table("users").Pinned(), map[string]*client.Bins{}
		for name, call := range calls {
			b, err := users.Bins(ctx)
			require.NoError(t, err)
			defer func() { require.NoError(t, b.Close()) }()
			require.NoError(t, call(b), name)
			open[name] = b
		}

		s.shell("table swap users other")
		for name, call := range calls {
			err := call(open[name])
			require.ErrorIs(t, err, client.ErrTableReplaced, name)
			require.Equal(t, name == "truncate", client.IsUnknownOutcome(err), name)
		}
		_, err := users.Bins(ctx)
		require.ErrorIs(t, err, client.ErrTableReplaced)
		require.Regexp(t, `\bn\W+7\b`, s.shell("bins get s k --table users -q"))
	})
}

func TestPinnedRedisConnectionNeverReachesTheOtherTable(t *testing.T) {
	run(t, func(t *testing.T, s scene) {
		s.shell("table create users -r 1 -e redis.database=5")
		s.shell("table create other -r 1")
		s.shell("set h f v --table users")
		s.shell("set h f v --table other")
		c := s.Connect()
		for _, server := range s.Replicas() {
			number, err := c.Table("users").Identify(t.Context(), 0)
			require.NoError(t, err)
			nc, err := c.Dial(t.Context(), s.Addr(server))
			require.NoError(t, err)
			replies := bufio.NewReader(nc)
			do := func(line string) string {
				_, err := fmt.Fprint(nc, line, "\r\n")
				require.NoError(t, err)
				reply, err := replies.ReadString('\n')
				require.NoError(t, err)
				return strings.TrimSpace(reply)
			}
			pin := fmt.Sprint("CLIENT PIN-TABLE ", number)
			require.Equal(t, "+OK", do("SELECT 5"))
			require.Equal(t, "+OK", do(pin))
			require.Equal(t, ":-1", do("TTL h"))

			s.shell("table swap users other")
			for _, line := range []string{"PEXPIREAT h 1", "DEL h g", `EVAL "redis.call('DEL',KEYS[1])" 1 h`, pin} {
				require.Contains(t, do(line), "now refers to another table", line)
			}
			require.Equal(t, "+OK", do("SELECT 5"))
			require.Equal(t, ":-1", do("TTL h"))
			require.NoError(t, nc.Close())
		}
	})
}

// expiryWatcher is a connection that calls a function before it sends an expiry.
type expiryWatcher struct {
	net.Conn
	atMS   int64
	before func()
}

func (w expiryWatcher) Write(b []byte) (int, error) {
	expire := kvobject.AppendOp(nil, kvobject.Expire, kvobject.Timed|kvobject.Absolute, w.atMS)
	if bytes.Contains(b, expire) {
		w.before()
	}
	return w.Conn.Write(b)
}

func TestImportGivesTheOtherTableNoExpiry(t *testing.T) {
	run(t, func(t *testing.T, s scene) {
		s.shell("table create users -r 1 -e redis.database=5")
		s.shell("table create other -r 1")
		s.shell("set h f kept --table other")
		// A snapshot with the hash h, which expires in a minute, and without a checksum.
		atMS := time.Now().Add(time.Minute).UnixMilli()
		dump := binary.LittleEndian.AppendUint64([]byte("REDIS0009\xfc"), uint64(atMS))
		dump = append(dump, "\x04\x01h\x01\x01f\x01v\xff"+strings.Repeat("\x00", 8)...)
		file := filepath.Join(t.TempDir(), "dump.rdb")
		require.NoError(t, os.WriteFile(file, dump, 0o600))

		swap := sync.OnceFunc((&trial{scene: s}).swap)
		dialer := client.WithDialer(func(ctx context.Context, _, address string) (net.Conn, error) {
			nc, err := s.admin.Client().Dial(ctx, address)
			return expiryWatcher{nc, atMS, swap}, err
		})
		var out bytes.Buffer
		session := &command.Session{
			Metas: s.Metas(), ClientOptions: append(s.ClientOptions(), dialer), Timeout: time.Minute, Table: "users",
			Printer: &render.Printer{Out: &out, Err: &out},
		}
		defer session.Close()
		status := session.Run(t.Context(), []parse.Word{{Text: "import"}, {Text: file}})
		require.Equal(t, command.ExitNotFound, status, out.String())
		require.Contains(t, out.String(), `may lack the expiries of these keys: ["h"]`)
		time.Sleep(time.Minute + time.Second) // on the simulated clock
		require.Contains(t, s.shell("get h f --table users"), "kept")
	})
}
