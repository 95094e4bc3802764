// Package timeouts makes wrapped timeouts visible to os.IsTimeout, which examines only the outermost error.
package timeouts

import (
	"context"
	"errors"
	"os"
)

// Is is like os.IsTimeout, but also examines wrapped errors.
func Is(err error) bool {
	var timed interface{ Timeout() bool }
	return errors.Is(err, context.DeadlineExceeded) || (errors.As(err, &timed) && timed.Timeout())
}

// Expose returns err in a form that os.IsTimeout recognises if err wraps a timeout. Otherwise it returns err
// unchanged.
func Expose(err error) error {
	if !Is(err) {
		return err
	}
	return Mark(err)
}

// Mark returns err in a form that os.IsTimeout recognises as a timeout. err must not be nil.
func Mark(err error) error {
	if os.IsTimeout(err) {
		return err
	}
	if all, ok := err.(joined); ok { //nolint:errorlint // programs list the parts of a joined error in this way
		return &markedJoin{all}
	}
	return &marked{err}
}

type marked struct{ error }

func (e *marked) Unwrap() error { return e.error }
func (*marked) Timeout() bool   { return true }

type joined interface {
	error
	Unwrap() []error
}

type markedJoin struct{ joined }

func (*markedJoin) Timeout() bool { return true }
