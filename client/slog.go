package client

import (
	"cmp"
	"context"
	"log/slog"
)

// SlogLogger adapts a *slog.Logger for WithLogger. If l is nil, each message goes to slog.Default.
func SlogLogger(l *slog.Logger) Logger { return slogLogger{l} }

type slogLogger struct{ to *slog.Logger }

func (l slogLogger) Log(level Level, message string, fields ...any) {
	converted := slog.LevelWarn
	switch level {
	case LevelDebug:
		converted = slog.LevelDebug
	case LevelInfo:
		converted = slog.LevelInfo
	}
	cmp.Or(l.to, slog.Default()).Log(context.Background(), converted, message, fields...)
}
