package client

import (
	"cmp"
	"context"
	"log/slog"
	"runtime"
	"time"
)

// SlogLogger adapts a *slog.Logger for WithLogger. If l is nil, each message goes to slog.Default.
func SlogLogger(l *slog.Logger) Logger { return slogLogger{l} }

type slogLogger struct{ to *slog.Logger }

func (l slogLogger) Log(level Level, message string, fields ...any) { logTo(l, level, message, fields) }

// logTo writes a message. A slogLogger attributes it to the caller of logTo's caller.
func logTo(log Logger, level Level, message string, fields []any) {
	adapter, ok := log.(slogLogger)
	if !ok {
		log.Log(level, message, fields...)
		return
	}
	converted := slog.LevelWarn
	switch level {
	case LevelDebug:
		converted = slog.LevelDebug
	case LevelInfo:
		converted = slog.LevelInfo
	}
	ctx, handler := context.Background(), cmp.Or(adapter.to, slog.Default()).Handler()
	if !handler.Enabled(ctx, converted) {
		return
	}
	var source [1]uintptr
	runtime.Callers(3, source[:])
	record := slog.NewRecord(time.Now(), converted, message, source[0])
	record.Add(fields...)
	_ = handler.Handle(ctx, record) // as slog.Logger does
}
