package mux

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

// A caller repeats what was "not sent". Wherever the server stops reading, and whether the connection
// then breaks or the callers give up and it goes on, no such request may ever arrive.
func TestWhatIsCalledNotSentNeverArrives(t *testing.T) {
	var requests [][]byte
	cuts, total := []int{0}, 0
	for i, size := range []int{10, BulkFrame, 10, bulkWrite, BulkFrame, 10} {
		b := frame.AppendRequest(nil, &frame.Header{Name: frame.RPCGet, AppID: int32(i)}, &base.String{V: strings.Repeat("v", size)})
		total += len(b)
		requests, cuts = append(requests, b), append(cuts, total-len(b)/2, total)
	}
	spared := 0
	for _, breaks := range []bool{true, false} {
		for _, cut := range cuts {
			synctest.Test(t, func(t *testing.T) {
				outcomes, arrived := cutAt(t, requests, cut, breaks)
				for i, err := range outcomes {
					require.Error(t, err)
					if errors.Is(err, ErrNotSent) {
						require.False(t, arrived[i], "request %d, cut at %d, breaks: %t", i, cut, breaks)
						spared++
					}
				}
				require.True(t, cut < total || len(arrived) == len(requests))
			})
		}
	}
	require.Positive(t, spared)
}

func cutAt(t *testing.T, requests [][]byte, cut int, breaks bool) (outcomes []error, arrived map[int]bool) {
	near, far := net.Pipe()
	p := testPool(t, func(o *Options) {
		o.Dial = func(context.Context, string, string) (net.Conn, error) { return near, nil }
	})
	ctx, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	var callers sync.WaitGroup
	outcomes, arrived = make([]error, len(requests)), map[int]bool{}
	for i, b := range requests {
		callers.Go(func() { _, outcomes[i] = p.Call(ctx, "peer:1", b) })
		time.Sleep(time.Microsecond)
	}
	var stream bytes.Buffer
	_, err := io.CopyN(&stream, far, int64(cut))
	require.NoError(t, err)
	synctest.Wait()
	if breaks {
		far.Close()
	} else {
		giveUp()
	}
	callers.Wait()
	_ = far.SetReadDeadline(time.Now().Add(time.Millisecond))
	_, _ = io.Copy(&stream, far)
	for {
		n, _, _ := frame.RequestSize(stream.Bytes())
		if n == 0 || n > stream.Len() {
			return outcomes, arrived
		}
		if h, _, _ := frame.ParseRequest(stream.Next(n)); h.Name == frame.RPCGet {
			arrived[int(h.AppID)] = true
		}
	}
}
