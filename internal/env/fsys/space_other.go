//go:build !(linux || darwin || freebsd)

package fsys

import "errors"

func realSpace(string) (capacity, available int64, _ error) { return 0, 0, errors.ErrUnsupported }

func realDevice(string) any { return nil }
