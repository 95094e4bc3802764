//go:build !linux || !cgo

package sysmon

import "errors"

// SlowDown returns an error, because it needs Linux and cgo.
func SlowDown() (thread int, err error) { return 0, errors.ErrUnsupported }
