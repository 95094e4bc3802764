package obs

import (
	"io"
	"strings"

	"github.com/sirupsen/logrus"
)

// MemberlistLogWriter reads memberlist's lines, "[LEVEL] memberlist: text" with
// or without a date in front, and logs them at their level. Each Write is one
// line, as log.Logger promises.
func MemberlistLogWriter(entry *logrus.Entry) io.Writer {
	return &memberlistWriter{log: entry, throttle: NewThrottle(libraryInterval)}
}

type memberlistWriter struct {
	log      *logrus.Entry
	throttle *Throttle
}

func (w *memberlistWriter) Write(line []byte) (int, error) {
	level, text := splitMemberlistLine(line)
	if level >= logrus.DebugLevel {
		w.log.Log(level, text)
	} else {
		w.throttle.Log(w.log, level, throttleKey(text), text)
	}
	return len(line), nil
}

// memberlistLevels maps memberlist's tags to our levels. Its errors become warnings: they are
// failed pings and broken streams, which the next round repairs without an operator.
var memberlistLevels = map[string]logrus.Level{
	"DEBUG": logrus.DebugLevel,
	"INFO":  logrus.InfoLevel,
	"WARN":  logrus.WarnLevel,
	"ERR":   logrus.WarnLevel,
	"ERROR": logrus.WarnLevel,
}

func splitMemberlistLine(line []byte) (logrus.Level, string) {
	level, text := logrus.InfoLevel, string(line)
	_, tagged, _ := strings.Cut(text, "[")
	tag, rest, closed := strings.Cut(tagged, "]")
	if known, ok := memberlistLevels[tag]; ok && closed {
		level, text = known, rest
	}
	return level, strings.TrimPrefix(strings.TrimSpace(text), "memberlist: ")
}

// throttleKey is the fixed first part of a line; names and addresses follow a
// colon or stand in the later words.
func throttleKey(text string) string {
	text, _, _ = strings.Cut(text, ":")
	words := strings.Split(text, " ")
	return strings.Join(words[:min(len(words), 3)], " ")
}
