package admin

import (
	"errors"
	"sync"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/ops"
)

// omissions records the information that is missing from a snapshot because requests failed. It is safe to
// call note concurrently.
type omissions struct {
	mu   sync.Mutex
	list []ops.Unexamined
}

// note records that a request failed with err. The first argument names the requested information. Nothing is
// recorded if err is nil, or if the server does not support the request, as with Apache Pegasus.
func (o *omissions) note(what string, err error) {
	if err == nil || errors.Is(err, client.ErrNotSupported) {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.list = append(o.list, ops.Unexamined{What: what, Why: err.Error()})
}
