package admin

import (
	"errors"
	"sync"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/ops"
)

// omissions collects what a snapshot lacks because questions have failed. Several goroutines may call note at once.
type omissions struct {
	mu   sync.Mutex
	list []ops.Unexamined
}

// note records the error of a question. It ignores nil, and a question that an older server does not know.
func (o *omissions) note(what string, err error) {
	if err == nil || errors.Is(err, client.ErrNotSupported) {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.list = append(o.list, ops.Unexamined{What: what, Why: err.Error()})
}
