//go:build !unix

package socket

import (
	"io"
	"net"
)

// Direct needs system calls that this platform lacks: it is never usable.
type Direct struct{ io.Reader }

func NewReader(nc net.Conn) *Direct { return &Direct{nc} }

func NewWriter(net.Conn) *Direct { return new(Direct) }

func (*Direct) Usable() bool { return false }

func (*Direct) Do([]byte) int { return 0 }
