package gate

import (
	"fmt"
	"slices"
	"sync"

	"github.com/arionkv/arion/internal/remotecmd"
	"github.com/arionkv/arion/ops"
)

// slowKept requests are kept for the command, the newest of all tables: enough for a bad minute, and some 100 KB.
const slowKept = 256

// slowLog holds the latest slow requests of all tables. It is safe for concurrent use.
type slowLog struct {
	mu   sync.Mutex
	kept []ops.SlowRequest // oldest first
}

func (l *slowLog) add(r ops.SlowRequest) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.kept = append(l.kept[max(len(l.kept)+1-slowKept, 0):], r)
}

// newestFirst returns a copy. It is never nil, which JSON would show as null.
func (l *slowLog) newestFirst() []ops.SlowRequest {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := append([]ops.SlowRequest{}, l.kept...)
	slices.Reverse(all)
	return all
}

// SlowLog returns the remote command that lists the slow requests as JSON.
func (g *Gate) SlowLog() remotecmd.Command {
	help := fmt.Sprintf("the last %d requests that exceeded their table's slow query threshold", slowKept)
	return jsonCommand("replica.slow-log", help, func() any { return g.slowLog.newestFirst() })
}
