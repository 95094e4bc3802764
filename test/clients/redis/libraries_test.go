package redis

import (
	"bufio"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-redis/cache/v9"
	redisrate "github.com/go-redis/redis_rate/v10"
	"github.com/go-redsync/redsync/v4"
	pool "github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const (
	lockLife = 8 * time.Second // the default of redsync
	limit    = 300             // of each rate limiter, for longer than the test
)

// user is a program that uses a library. It is told "take" or "release", and answers "yes", "no" or an error.
// library.py and its like do that with lines. Their arguments are the library, the database, and lockLife in seconds or the limit.
type user func(action string) string

func startProgram(t *testing.T, address string, args ...string) user {
	_, port, err := net.SplitHostPort(address)
	require.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
	cmd.Env, cmd.Stderr = append(os.Environ(), "REDIS_PORT="+port), os.Stderr
	in, err := cmd.StdinPipe()
	require.NoError(t, err)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // reports the signal
	lines := bufio.NewScanner(out)
	return func(action string) string {
		if _, err := fmt.Fprintln(in, action); err != nil || !lines.Scan() {
			return "the program has ended"
		}
		return lines.Text()
	}
}

func answer(done bool, err error) string {
	switch {
	case err != nil:
		return err.Error()
	case done:
		return "yes"
	}
	return "no"
}

type purpose int

const (
	lock purpose = iota
	limiter
	// A store is told "take" to write and read again, and answers "no" if it has read something wrong. One that writes
	// several keys gives them the same value, and shares them with the other users.
	store
)

// library is what the users of one have seen.
type library struct {
	name     string
	purpose  purpose
	database int // 2 has one shard, whose leader dies; 0 has several

	granted, released, denied, failed atomic.Int64

	mu        sync.Mutex
	heldUntil time.Time // zero while no user holds the lock
}

func (l *library) newUser(t *testing.T, address string) user {
	o, number := options(t, l.database), strconv.Itoa(limit)
	if o.Addr = address; l.purpose == lock {
		number = fmt.Sprint(lockLife.Seconds())
	}
	program := []string{"node", filepath.Join(os.Getenv("REDIS_NODE_DIR"), "library.js")}
	switch l.name {
	case "redsync":
		m := redsync.New(pool.NewPool(connect(t, o))).NewMutex(l.name)
		return func(action string) string {
			if action == "release" {
				return answer(m.Unlock())
			}
			return answer(m.TryLock() == nil, nil)
		}
	case "redis_rate":
		rate := redisrate.NewLimiter(connect(t, o))
		return func(string) string {
			r, err := rate.Allow(t.Context(), l.name, redisrate.Limit{Rate: 1, Period: time.Hour, Burst: limit})
			return answer(err == nil && r.Allowed > 0, err)
		}
	case "go-redis/cache":
		c := cache.New(&cache.Options{Redis: connect(t, o)})
		return func(string) string {
			got, item := "", &cache.Item{Key: "cached at " + address, Value: rand.Text()}
			err := errors.Join(c.Set(item), c.Get(t.Context(), item.Key, &got))
			return answer(got == item.Value, err)
		}
	case "redis-py lock", "redis-py pipeline", "Django", "Flask-Limiter", "Flask-Session":
		program = []string{os.Getenv("PYTHON"), "-B", "library.py"}
	case "PHP lock", "PHP session":
		program = []string{"php", "-d", "openssl.cafile=" + os.Getenv("CLUSTER_DIR") + "/certs/clients/root/ca.crt", "library.php"}
	case "Rails":
		program = []string{"ruby", "library.rb"}
	}
	return startProgram(t, address, append(program, l.name, strconv.Itoa(l.database), number)...)
}

// use makes attempts until ctx ends. Only a lock is used much before the leader has died.
func (l *library) use(ctx context.Context, t *testing.T, u user, died *atomic.Bool) {
	const pause = 20 * time.Millisecond
	for ; ctx.Err() == nil; time.Sleep(pause) {
		if l.purpose != lock && !died.Load() && l.granted.Load() > limit/2 {
			continue
		}
		began := time.Now()
		switch said := u("take"); said {
		case "yes":
			if l.granted.Add(1); l.purpose == lock {
				l.hold(t, began, pause)
				if u("release") == "yes" {
					l.released.Add(1)
				}
			}
		case "no":
			l.denied.Add(1)
		default:
			if l.failed.Add(1) < 3 {
				t.Log(l.name, said)
			}
		}
	}
}

// hold notes for a while that the lock is held. A user may rely on that for lockLife from the beginning of its attempt.
func (l *library) hold(t *testing.T, began time.Time, while time.Duration) {
	until := began.Add(lockLife)
	l.mu.Lock()
	now := time.Now()
	assert.False(t, now.Before(l.heldUntil) && now.Before(until), "the lock of %s is held twice", l.name)
	l.heldUntil = until
	l.mu.Unlock()
	time.Sleep(while)
	l.mu.Lock()
	l.heldUntil = time.Time{}
	l.mu.Unlock()
}

func TestLibrariesThroughTheDeathOfTheLeader(t *testing.T) {
	var libraries []*library
	add := func(p purpose, database int, names ...string) {
		for _, name := range names {
			libraries = append(libraries, &library{name: name, purpose: p, database: database})
		}
		require.NoError(t, connect(t, options(t, database)).FlushDB(t.Context()).Err())
	}
	add(lock, 2, "redis-py lock", "redsync", "redlock", "PHP lock")
	add(lock, 0, "redlock on two resources")
	add(limiter, 2, "rate-limiter-flexible", "rate-limit-redis", "Flask-Limiter", "redis_rate")
	add(store, 0, "redis-py pipeline", "Django", "keyv", "cache-manager")
	add(store, 2, "Flask-Session", "PHP session", "Rails", "go-redis/cache")
	leader, names := leaderOfCounters(t), servers(t)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var running sync.WaitGroup
	var died atomic.Bool
	t.Cleanup(running.Wait)
	for _, l := range libraries {
		for address := range names {
			if address != leader {
				u := l.newUser(t, address)
				running.Go(func() { l.use(ctx, t, u, &died) })
			}
		}
	}
	awaitProgress := func() {
		for _, l := range libraries {
			progress := &l.granted
			if l.purpose == lock {
				progress = &l.released
			}
			from := progress.Load()
			require.Eventually(t, func() bool {
				return progress.Load() > from+5 || l.purpose != lock && progress.Load() > limit/2 && !died.Load() || l.purpose == limiter && l.denied.Load() > 0
			}, waitTimeout, 20*time.Millisecond, l.name)
		}
	}
	awaitProgress()
	cluster(t, "kill", names[leader])
	t.Cleanup(func() { cluster(t, "start") })
	died.Store(true)
	awaitProgress()
	for _, l := range libraries {
		require.Eventually(t, func() bool { return l.denied.Load() > 0 || l.purpose != limiter },
			waitTimeout, 20*time.Millisecond, l.name)
	}
	stop()
	running.Wait()
	for _, l := range libraries {
		t.Logf("%s: %d granted, %d released, %d denied, %d failed", l.name, l.granted.Load(), l.released.Load(), l.denied.Load(), l.failed.Load())
		if l.purpose == store {
			require.Zero(t, l.denied.Load(), l.name)
		}
		if l.purpose == limiter {
			require.LessOrEqual(t, l.granted.Load(), int64(limit), l.name)
			require.Greater(t, l.granted.Load(), int64(limit/2), l.name)
		}
	}
}

func TestFiftyCallersOfOneScriptAtAllServers(t *testing.T) {
	const callers, calls = 50, 40
	const source = `local n = (redis.call('get', KEYS[1]) or 0) + 1 redis.call('set', KEYS[1], n) return n`
	ctx, first := t.Context(), connect(t, options(t, 2))
	require.NoError(t, first.Del(ctx, "n").Err())
	digest := first.ScriptLoad(ctx, source).Val()
	var addresses []string
	for address := range servers(t) {
		addresses = append(addresses, address)
	}
	var running sync.WaitGroup
	var sum atomic.Int64
	start := make(chan struct{})
	for i := range callers {
		o := options(t, 2)
		o.Addr = addresses[i%len(addresses)]
		c := connect(t, o)
		require.Eventually(t, func() bool { // a server that has just come back is not asked for scripts at once
			return c.Exists(ctx, "n").Err() == nil && slices.Contains(c.ScriptExists(ctx, digest).Val(), true)
		}, waitTimeout, 50*time.Millisecond)
		running.Go(func() {
			<-start
			for range calls {
				n, err := c.EvalSha(ctx, digest, []string{"n"}).Int64()
				assert.NoError(t, err)
				sum.Add(n)
			}
		})
	}
	began := time.Now()
	close(start)
	running.Wait()
	t.Logf("%d calls took %v", callers*calls, time.Since(began))
	require.EqualValues(t, callers*calls*(callers*calls+1)/2, sum.Load())

	require.NoError(t, first.ScriptFlush(ctx).Err())
	require.ErrorContains(t, first.EvalSha(ctx, digest, []string{"n"}).Err(), "NOSCRIPT")
}
