//go:build !linux

package spareproc

import (
	"sync/atomic"
	"time"
)

const supported = false

func sleep(*atomic.Int32, time.Duration) (timedOut bool) { return true }
func wake(*atomic.Int32)                                 {}
func yield()                                             {}
