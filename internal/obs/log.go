package obs

import (
	"io"
	"time"

	"github.com/sirupsen/logrus"
)

// NewLogger makes the process's logger. level is one of logrus's names; format
// is "json" or "text". An unknown level means info and an unknown format means
// text: config refuses both before, and a server must be able to log in any
// case. A nil out is standard error.
func NewLogger(level, format string, out io.Writer) *logrus.Logger {
	log := logrus.New() // logs to standard error, at level info
	if out != nil {
		log.SetOutput(out)
	}
	if parsed, err := logrus.ParseLevel(level); err == nil {
		log.SetLevel(parsed)
	}
	log.SetFormatter(formatter(format))
	return log
}

func formatter(name string) logrus.Formatter {
	// Milliseconds: the order of a leader change and its consequences is
	// invisible in whole seconds.
	const layout = "2006-01-02T15:04:05.000Z07:00"
	if name == "json" {
		return &logrus.JSONFormatter{TimestampFormat: layout}
	}
	return &logrus.TextFormatter{TimestampFormat: layout, FullTimestamp: true}
}

// Discard is a logger for tests and for callers that gave none.
func Discard() *logrus.Entry { return logrus.NewEntry(NewLogger("panic", "text", io.Discard)) }

// libraryInterval is how often one repeated line of a library may appear. A
// dead peer makes memberlist repeat itself several times a
// second; ten seconds keep the line visible and the log readable.
const libraryInterval = 10 * time.Second
