package live

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"
)

// This file discovers and connects to the servers of a running Redis, Valkey or Kvrocks deployment.
// redisscan.go reads their keys.

// RedisSource describes a Redis server or cluster to copy from, and how to connect to it.
type RedisSource struct {
	Address        string // address of any one server
	User, Password string // an empty password disables authentication
	TLS            *tls.Config
	Database       int
	Match          string        // a SCAN pattern; empty matches all keys
	TypesOnly      bool          // read only the names and types of keys, not their values
	Timeout        time.Duration // timeout for each reply
	ClockAhead     time.Duration // how far the target cluster's clock is ahead of the local clock
}

// Now returns the current time on the target cluster. The source's TTLs are added to it to get expiry times.
func (s *RedisSource) Now() time.Time { return time.Now().Add(s.ClockAhead) }

func (s *RedisSource) dial(ctx context.Context, address string) (redis.Conn, error) {
	return redis.DialContext(ctx, "tcp", address,
		redis.DialConnectTimeout(s.Timeout), redis.DialReadTimeout(s.Timeout), redis.DialWriteTimeout(s.Timeout),
		redis.DialUseTLS(s.TLS != nil), redis.DialTLSConfig(s.TLS), redis.DialTLSHandshakeTimeout(s.Timeout),
		redis.DialUsername(s.User), redis.DialPassword(s.Password), redis.DialDatabase(s.Database))
}

const clusterSlots = 16384

// Servers returns the addresses of a cluster's primaries, or just s.Address for a standalone server.
func (s *RedisSource) Servers(ctx context.Context) ([]string, error) {
	seed, err := s.Open(ctx, s.Address)
	if err != nil {
		return nil, err
	}
	defer seed.Close()
	ranges, err := redis.Values(seed.conn.Do("CLUSTER", "SLOTS"))
	if err != nil && isReply(err) && seed.infoField("cluster_enabled") != "1" {
		return []string{s.Address}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("CLUSTER SLOTS: %w", err)
	}
	var servers []string
	covered := 0
	for _, r := range ranges {
		var first, last, port int
		var primary []any
		var host string
		fields, err := redis.Values(r, nil)
		if err == nil {
			_, err = redis.Scan(fields, &first, &last, &primary)
		}
		if err == nil {
			_, err = redis.Scan(primary, &host, &port)
		}
		if err != nil {
			return nil, fmt.Errorf("CLUSTER SLOTS: %w", err)
		}
		seedHost, _, _ := net.SplitHostPort(s.Address) // valid, because it has already been dialled
		servers, covered = append(servers, net.JoinHostPort(cmp.Or(host, seedHost), strconv.Itoa(port))), covered+last-first+1
	}
	if covered != clusterSlots {
		return nil, fmt.Errorf("only %d of the cluster's %d slots have a server; repair the cluster first", covered, clusterSlots)
	}
	slices.Sort(servers)
	return slices.Compact(servers), nil
}

// isReply reports whether err is an error reply from the server, as opposed to a connection failure.
func isReply(err error) bool { return errors.As(err, new(redis.Error)) }

// RedisServer reads the keys of one Redis server. It is not safe for concurrent use.
type RedisServer struct {
	source *RedisSource
	// conn carries the pipelined commands for a page of keys. second carries the commands that are sent while
	// those replies are still being read.
	conn, second redis.Conn
	unwatch      func() bool
	info         string
	fieldExpiry  bool // the server supports HPTTL
}

// Open connects to the server at address. Cancelling ctx interrupts all later calls on the connection.
func (s *RedisSource) Open(ctx context.Context, address string) (_ *RedisServer, err error) {
	r := &RedisServer{source: s}
	if r.conn, err = s.dial(ctx, address); err != nil {
		return nil, err
	}
	if r.second, err = s.dial(ctx, address); err != nil {
		return nil, errors.Join(err, r.conn.Close())
	}
	r.unwatch = context.AfterFunc(ctx, r.hangUp)
	if err := r.probe(); err != nil {
		r.Close()
		return nil, err
	}
	return r, nil
}

func (r *RedisServer) probe() (err error) {
	if r.info, err = redis.String(r.conn.Do("INFO")); err != nil && !strings.HasPrefix(err.Error(), "NOPERM") && !isUnknownCommand(err) {
		return err
	}
	if r.infoField("redis_mode") == "sentinel" || r.infoField("server_mode") == "sentinel" {
		return errors.New("the server is a Redis Sentinel; use the address that SENTINEL GET-MASTER-ADDR-BY-NAME returns")
	}
	// Probe for HPTTL. Without arguments it reads nothing, and the error reply shows whether the command
	// exists.
	if _, err = r.conn.Do("HPTTL"); !isReply(err) {
		return err
	}
	r.fieldExpiry = !isUnknownCommand(err)
	return nil
}

func isUnknownCommand(err error) bool {
	return isReply(err) && strings.Contains(strings.ToLower(err.Error()), "unknown command")
}

func (r *RedisServer) hangUp() {
	_, _ = r.conn.Close(), r.second.Close() // the connections only read, so nothing can be lost
}

// Close closes the connections.
func (r *RedisServer) Close() {
	r.unwatch()
	r.hangUp()
}

// infoField returns a field of the server's INFO reply, or "" if the field is missing or INFO is not
// permitted.
func (r *RedisServer) infoField(name string) string {
	_, rest, _ := strings.Cut(r.info, "\n"+name+":")
	value, _, _ := strings.Cut(rest, "\n")
	return strings.TrimSpace(value)
}

// RunID returns the server's run_id, or "" if it is unknown. The ID changes at every restart, which also
// invalidates scan cursors.
func (r *RedisServer) RunID() string { return r.infoField("run_id") }

// CheckIntact returns an error if the server may have lost keys, because it has restarted or is a replica
// disconnected from its primary. runID is the value that RunID returned earlier.
func (r *RedisServer) CheckIntact(runID string) error {
	switch {
	case r.RunID() != runID:
		return errors.New("the source server was restarted or replaced during the copy, and may have lost keys")
	case r.infoField("master_link_status") == "down":
		return errors.New("the source server is a replica that is cut off from its primary, and may be missing keys")
	}
	return nil
}

var keyspaceLine = regexp.MustCompile(`(?m)^db(\d+):keys=(\d+)`)

// Keys returns the number of keys in each database at the time of Open. It is empty if the server does not
// report them.
func (r *RedisServer) Keys() map[int]int64 {
	keys := map[int]int64{}
	for _, found := range keyspaceLine.FindAllStringSubmatch(r.info, -1) {
		database, _ := strconv.Atoi(found[1]) // the pattern admits only digits
		keys[database], _ = strconv.ParseInt(found[2], 10, 64)
	}
	return keys
}
