package overload

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/bench/load"
)

// poolQueue bounds the calls that wait for a connection.
const poolQueue = 1 << 16

// pool is a driver for protocols without deadlines. Like most of their client libraries, it has a fixed
// number of connections and makes one call at a time on each. They are spread over all servers.
type pool struct {
	// request appends the request for a hash key, and reply reads the answer.
	request func(dst, key []byte) []byte
	reply   func(*bufio.Reader) error

	keys [][]byte
	// maxWait is how long a call may wait for a connection. If it were the caller's whole timeout,
	// every call of an overload would be late on account of this queue, whatever the server does.
	maxWait time.Duration
	queue   chan queuedCall
	cancel  context.CancelFunc
	workers sync.WaitGroup
}

type queuedCall struct {
	n    int
	at   time.Time
	done func(error)
}

func (p *pool) open(ctx context.Context, t *trial, k kind) driver {
	p.keys, p.maxWait = k.keys(), t.timeout/5
	p.queue = make(chan queuedCall, poolQueue)
	ctx, p.cancel = context.WithCancel(context.WithoutCancel(ctx))
	servers := t.cluster.Addrs
	for i := range t.connections {
		p.workers.Go(func() {
			for p.serve(ctx, servers[i%len(servers)]) {
			}
		})
	}
	return p
}

func (p *pool) start(n int, done func(error)) {
	select {
	case p.queue <- queuedCall{n, time.Now(), done}:
	default:
		done(errUnsent)
	}
}

func (p *pool) close() {
	p.cancel()
	close(p.queue)
	p.workers.Wait()
}

// serve makes calls on one connection until it breaks, and reports whether the pool is still open.
func (p *pool) serve(ctx context.Context, addr string) bool {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		c, open := <-p.queue
		if open {
			c.done(err)
		}
		return open
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	in := bufio.NewReaderSize(conn, 16<<10)
	var request []byte
	for c := range p.queue {
		if time.Since(c.at) > p.maxWait {
			c.done(errUnsent)
			continue
		}
		request = p.request(request[:0], p.keys[c.n%len(p.keys)])
		_, err := conn.Write(request)
		if err == nil {
			err = p.reply(in)
		}
		c.done(err)
		if _, replied := errors.AsType[load.Failure](err); err != nil && !replied {
			return true
		}
	}
	return false
}

func openRedis(ctx context.Context, t *trial, table string, k kind) (driver, error) {
	if err := t.cluster.Admin.SetEnvs(ctx, table, map[string]string{setting.RedisDatabase: "0"}); err != nil {
		return nil, err
	}
	command := []byte([]string{opGet: "HGET", opRange: "HGETALL", opCount: "HLEN", opPut: "HSET"}[k.op])
	rest := [][][]byte{opGet: {firstSortKey}, opPut: {firstSortKey, k.value()}}[k.op]
	p := &pool{reply: readRedisReply, request: func(dst, key []byte) []byte {
		words := [4][]byte{command, key}
		return load.AppendCommand(dst, append(words[:2], rest...)...)
	}}
	return p.open(ctx, t, k), nil
}

func readRedisReply(in *bufio.Reader) error {
	err := load.ReadReply(in)
	if err != nil && strings.Contains(strings.ToLower(err.Error()), "busy") {
		return errBusy
	}
	return err
}

func openHTTP(ctx context.Context, t *trial, table string, k kind) (driver, error) {
	const headers = " HTTP/1.1\r\nHost: 127.0.0.1\r\n"
	root := " /api/v1/tables/" + table
	before, after := "GET"+root+"/records/", headers+"\r\n"
	switch k.op {
	case opGet:
		after = "/" + string(firstSortKey) + after
	case opRange:
		after = "?limit=" + strconv.Itoa(k.records) + after
	case opCount:
		before = "GET" + root + "/count?hash_key="
	case opPut:
		before, after = "PUT"+root+"/records/", fmt.Sprintf("/%s%sContent-Length: %d\r\n\r\n%s", firstSortKey, headers, k.valueSize, k.value())
	}
	p := &pool{reply: readHTTPReply, request: func(dst, key []byte) []byte {
		return append(append(append(dst, before...), key...), after...)
	}}
	return p.open(ctx, t, k), nil
}

func readHTTPReply(in *bufio.Reader) error {
	r, err := http.ReadResponse(in, nil)
	if err != nil {
		return err
	}
	defer r.Body.Close()
	if _, err := io.Copy(io.Discard, r.Body); err != nil {
		return err
	}
	switch r.StatusCode {
	case http.StatusOK, http.StatusNoContent:
		return nil
	case http.StatusServiceUnavailable, http.StatusTooManyRequests:
		return errBusy
	}
	return load.Failure(r.Status)
}
