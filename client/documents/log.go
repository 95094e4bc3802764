package documents

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/arionkv/arion/client"
)

// logLevels are the names of IKV's log levels, in the order of the constants below.
var logLevels = []string{"error", "warn", "info", "debug", "trace"}

const (
	logError = iota - 2
	_
	logInfo
	logDebug
	logTrace
)

// Log records the activity of a reader or writer, up to one of IKV's log levels. The zero value writes to
// standard error at level info.
type Log struct {
	level int
	to    io.Writer
}

// NewLog returns a Log for the given level name, which is case-insensitive. The Log outputs each line with a
// single Write call, and may call the writer from several goroutines.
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
		_, _ = fmt.Fprintf(to, format+"\n", args...) // there is nowhere to report a logging error
	}
}

// Errors returns a callback for embedded.Options.OnError. It logs errors at every log level, but suppresses
// consecutive repetitions of the same error.
func (l Log) Errors() func(error) {
	var last string
	return func(err error) {
		if err.Error() != last {
			last = err.Error()
			l.write(logError, "error while following the table's changes, will retry: %s", last)
		}
	}
}

// Progress returns a callback for embedded.Options.OnProgress that logs at level info.
func (l Log) Progress(table string) func(received uint64) {
	return func(received uint64) {
		l.write(logInfo, "catching up with %s: %d records and changes so far", table, received)
	}
}

// ClientOptions returns options that make a client log its connections and routing updates at level debug,
// and every call at level trace.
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
