package compare

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/bench/load"
	"github.com/arionkv/arion/test/bench/peer"
	"github.com/arionkv/arion/test/bench/rig"
)

var cacheTable = rig.Table{Name: "cache", Shards: 1, Envs: map[string]string{setting.RedisDatabase: "0"}}

// Connections measures cached gets through Redis's protocol on one replica and on Redis, with one call in flight on
// each of many connections.
func Connections(l *rig.Lab) func(context.Context) error {
	c := newContest(l, 3, "3").withSize().withFormer()
	var counts []int
	rig.List(l, &counts, "connections", "64 2000", "connections of each load", number)
	return func(ctx context.Context) error {
		redis, err := c.Redis("always")
		if err != nil {
			return err
		}
		all := []contestant{byPeer("redis", peer.Redis, 0, redis.Addrs...)}
		for _, b := range c.builds() {
			server, err := c.Start(ctx, sharing(b.binary, 1, cacheTable))
			if err != nil {
				return err
			}
			all = append(all, byPeer(b.name, peer.Redis, 0, server.Addrs...))
		}
		if err := c.fill(ctx, 4, 512, all); err != nil {
			return err
		}
		var rows []row
		for _, n := range counts {
			rows = append(rows, row{fmt.Sprintf("get, %d connections", n), c.load("get", n, n), all})
		}
		return cmp.Or(c.play(ctx, rows...), c.finish(ctx, "redis-server"))
	}
}

// opener connects to the only replica server, and makes a call.
type opener func(context.Context, *rig.Cluster) (io.Closer, error)

// ConnectionMemory measures the live memory that a replica server needs for a connection which has made a call.
func ConnectionMemory(l *rig.Lab) func(context.Context) error {
	count := l.Int("connections", 1000, "connections of each protocol")
	protocols := []struct {
		name string
		open opener
	}{{"the Go client", openClient}, {"Redis's protocol", openRedis}, {"HTTP", openHTTP}}
	return func(ctx context.Context) error {
		for _, p := range protocols {
			bytes, err := memoryOf(ctx, l, *count, p.open)
			if err != nil {
				return fmt.Errorf("%s: %w", p.name, err)
			}
			fmt.Printf("%s: %.1f KB for each connection\n", p.name, bytes/float64(*count)/1024)
		}
		return nil
	}
}

func memoryOf(ctx context.Context, l *rig.Lab, count int, open opener) (float64, error) {
	server, err := l.Start(ctx, sharing(l.Arion, 1, cacheTable))
	if err != nil {
		return 0, err
	}
	defer server.Close()
	before, err := server.LiveMemory()
	if err != nil {
		return 0, err
	}
	for range count {
		conn, err := open(ctx, server)
		if conn != nil {
			defer conn.Close()
		}
		if err != nil {
			return 0, err
		}
	}
	after, err := server.LiveMemory()
	return after - before, err
}

func openClient(ctx context.Context, server *rig.Cluster) (io.Closer, error) {
	c, err := client.Open(ctx, []string{server.Meta})
	if err != nil {
		return nil, err
	}
	_, err = c.Table(cacheTable.Name).Incr(ctx, []byte("calls"), nil, 1)
	return c, err
}

func openRedis(_ context.Context, server *rig.Cluster) (io.Closer, error) {
	return exchange(server.Addrs[0], load.AppendCommand(nil, "INCR", "calls"), load.ReadReply)
}

func openHTTP(_ context.Context, server *rig.Cluster) (io.Closer, error) {
	const request = "PUT /api/v1/tables/cache/records/a/b HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 1\r\n\r\n1"
	return exchange(server.Addrs[0], []byte(request), func(in *bufio.Reader) error {
		resp, err := http.ReadResponse(in, nil)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if resp.StatusCode >= http.StatusMultipleChoices {
			return fmt.Errorf("unexpected status %s", resp.Status)
		}
		return nil
	})
}

func exchange(addr string, request []byte, reply func(*bufio.Reader) error) (io.Closer, error) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	if _, err := conn.Write(request); err != nil {
		return conn, err
	}
	return conn, reply(bufio.NewReader(conn))
}
