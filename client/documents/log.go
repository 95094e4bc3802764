package documents

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/arionkv/arion/client"
)

// logLevels are IKV's, in the order of the constants below.
var logLevels = []string{"error", "warn", "info", "debug", "trace"}

const (
	logError = iota - 2
	_
	logInfo
	logDebug
	logTrace
)

// Log writes what a reader or writer does, up to one of IKV's levels. The zero Log writes to the standard error at
// the level info.
type Log struct {
	level int
	to    io.Writer
}

// NewLog returns a Log of a level, which is named in any case. to gets each line in one call, from several goroutines.
func NewLog(level string, to io.Writer) (Log, error) {
	i := slices.Index(logLevels, strings.ToLower(level))
	if i < 0 {
		return Log{}, fmt.Errorf("unknown log level %s; the valid levels are error, warn, info, debug and trace", level)
	}
	return Log{logError + i, to}, nil
}

func (l Log) write(level int, format string, args ...any) {
	to := l.to
	if to == nil {
		to = os.Stderr
	}
	if level <= l.level {
		_, _ = fmt.Fprintf(to, format+"\n", args...) // there is nowhere else to report it
	}
}

// Errors returns a function for embedded.Options.OnError. It logs at every level, but an error that repeats only once.
func (l Log) Errors() func(error) {
	var last string
	return func(err error) {
		if err.Error() != last {
			last = err.Error()
			l.write(logError, "error while following the table's changes, will retry: %s", last)
		}
	}
}

// Progress returns a function for embedded.Options.OnProgress, which logs from the level info on.
func (l Log) Progress(table string) func(received uint64) {
	return func(received uint64) {
		l.write(logInfo, "catching up with %s: %d records and changes so far", table, received)
	}
}

// ClientOptions make a client log its connections and routes from the level debug on, and each call at the level trace.
func (l Log) ClientOptions() []client.Option {
	if l.level < logDebug {
		return nil
	}
	return []client.Option{client.WithLogger(clientLog{l}), client.WithHooks(clientLog{l})}
}

type clientLog struct{ log Log }

// Log implements client.Logger.
func (c clientLog) Log(_ client.Level, message string, fields ...any) {
	c.log.write(logDebug, "%s %v", message, fields)
}

// OnCall implements client.CallHook.
func (c clientLog) OnCall(e client.CallEvent) {
	outcome := "ok"
	if e.Err != nil {
		outcome = e.Err.Error()
	}
	c.log.write(logTrace, "call %s on %s at %s took %v: %s", e.Op, e.Table, e.Node, e.Duration, outcome)
}
