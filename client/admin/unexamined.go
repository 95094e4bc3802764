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

// note records that the request for what failed with err. It ignores a nil error, and requests that an older
// server does not support.
func (o *omissions) note(what string, err error) {
	if err == nil || errors.Is(err, client.ErrNotSupported) {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.list = append(o.list, ops.Unexamined{What: what, Why: err.Error()})
}
