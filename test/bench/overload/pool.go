package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/arionkv/arion/kv/setting"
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
	// maxWait is how long a call may wait for a connection. If it were the caller's whole patience,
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

// errReply marks an error reply, after which the connection can still be used.
var errReply = errors.New("the server replied")

func (p *pool) open(ctx context.Context, t *trial, k kind) driver {
	p.keys, p.maxWait, p.queue = k.keys(), t.patience/5, make(chan queuedCall, poolQueue)
	ctx, p.cancel = context.WithCancel(context.WithoutCancel(ctx))
	servers := t.cluster.Replicas()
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
		if err != nil && !errors.Is(err, errBusy) && !errors.Is(err, errReply) {
			return true
		}
	}
	return false
}

func openRedis(ctx context.Context, t *trial, table string, k kind) (driver, error) {
	if err := t.admin.SetEnvs(ctx, table, map[string]string{setting.RedisDatabase: "0"}); err != nil {
		return nil, err
	}
	command := []byte([]string{opGet: "HGET", opRange: "HGETALL", opCount: "HLEN", opPut: "HSET"}[k.op])
	rest := [][][]byte{opGet: {firstSortKey}, opPut: {firstSortKey, k.value()}}[k.op]
	p := &pool{reply: readRedisReply, request: func(dst, key []byte) []byte {
		dst = appendRedisLength(dst, '*', 2+len(rest))
		dst = appendRedisString(appendRedisString(dst, command), key)
		for _, arg := range rest {
			dst = appendRedisString(dst, arg)
		}
		return dst
	}}
	return p.open(ctx, t, k), nil
}

func appendRedisLength(dst []byte, marker byte, n int) []byte {
	return append(strconv.AppendInt(append(dst, marker), int64(n), 10), "\r\n"...)
}

func appendRedisString(dst, s []byte) []byte {
	return append(append(appendRedisLength(dst, '$', len(s)), s...), "\r\n"...)
}

func readRedisReply(in *bufio.Reader) error {
	for left := 1; left > 0; left-- {
		line, err := in.ReadSlice('\n')
		if err != nil {
			return err
		}
		text := bytes.TrimSpace(line[1:])
		if line[0] == '-' {
			if bytes.Contains(bytes.ToLower(text), []byte("busy")) {
				return errBusy
			}
			return fmt.Errorf("%w %s", errReply, text)
		}
		n, err := strconv.Atoi(string(text))
		switch {
		case err != nil:
			return err
		case n < 0:
			return fmt.Errorf("%w that there is no such record", errReply)
		case line[0] == '*':
			left += n
		case line[0] == '$':
			if _, err := in.Discard(n + len("\r\n")); err != nil {
				return err
			}
		}
	}
	return nil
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
	return fmt.Errorf("%w %s", errReply, r.Status)
}
