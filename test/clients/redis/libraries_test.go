package redis

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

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
// library.py and library.js do that with lines. Their arguments are the library, and lockLife in seconds or the limit.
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

// library is a lock or a rate limiter, and what its users have seen.
type library struct {
	name   string
	isLock bool

	granted, released, denied, failed atomic.Int64

	mu        sync.Mutex
	heldUntil time.Time // zero while no user holds the lock
}

func (l *library) newUser(t *testing.T, address string) user {
	o, number := options(t, 2), strconv.Itoa(limit)
	if o.Addr = address; l.isLock {
		number = fmt.Sprint(lockLife.Seconds())
	}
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
		limiter := redisrate.NewLimiter(connect(t, o))
		return func(string) string {
			r, err := limiter.Allow(t.Context(), l.name, redisrate.Limit{Rate: 1, Period: time.Hour, Burst: limit})
			return answer(err == nil && r.Allowed > 0, err)
		}
	case "redis-py", "Flask-Limiter":
		return startProgram(t, address, os.Getenv("PYTHON"), "-B", "library.py", l.name, number)
	}
	return startProgram(t, address, "node", filepath.Join(os.Getenv("REDIS_NODE_DIR"), "library.js"), l.name, number)
}

// use makes attempts until ctx ends. A limiter is not used up before the leader has died.
func (l *library) use(ctx context.Context, t *testing.T, u user, died *atomic.Bool) {
	const pause = 20 * time.Millisecond
	for ; ctx.Err() == nil; time.Sleep(pause) {
		if !l.isLock && !died.Load() && l.granted.Load() > limit/2 {
			continue
		}
		began := time.Now()
		switch said := u("take"); said {
		case "yes":
			if l.granted.Add(1); l.isLock {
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

func TestLocksAndRateLimitersThroughTheDeathOfTheLeader(t *testing.T) {
	libraries := []*library{
		{name: "redis-py", isLock: true}, {name: "redsync", isLock: true}, {name: "redlock", isLock: true},
		{name: "rate-limiter-flexible"}, {name: "rate-limit-redis"}, {name: "Flask-Limiter"}, {name: "redis_rate"},
	}
	require.NoError(t, connect(t, options(t, 2)).FlushDB(t.Context()).Err())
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
			if l.isLock {
				progress = &l.released
			}
			from := progress.Load()
			require.Eventually(t, func() bool {
				return progress.Load() > from+5 || !l.isLock && progress.Load() > limit/2
			}, patience, 20*time.Millisecond, l.name)
		}
	}
	awaitProgress()
	cluster(t, "kill", names[leader])
	t.Cleanup(func() { cluster(t, "start") })
	died.Store(true)
	awaitProgress()
	for _, l := range libraries {
		require.Eventually(t, func() bool { return l.denied.Load() > 0 || l.isLock }, patience, 20*time.Millisecond, l.name)
	}
	stop()
	running.Wait()
	for _, l := range libraries {
		t.Logf("%s: %d granted, %d released, %d denied, %d failed", l.name, l.granted.Load(), l.released.Load(), l.denied.Load(), l.failed.Load())
		if !l.isLock {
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
		require.Eventually(t, func() bool { return c.Exists(ctx, "n").Err() == nil }, patience, 50*time.Millisecond)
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
