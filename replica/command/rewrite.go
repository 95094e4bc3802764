package command

import (
	"fmt"

	"github.com/arionkv/arion/kv/key"
)

// Rewrite is a command that performs the next step of a hash key's oldest deferred change; see package
// deferred.
//
//	0           1
//	┌───────────┬──────────────────────────────────┐
//	│ flags u8  │ stored key of the empty sort key │
//	└───────────┴──────────────────────────────────┘
type Rewrite struct {
	// Forget means that a split has permanently moved the hash key out of the shard, so the change is dropped.
	Forget bool
	// Short makes the step process fewer records, to reduce the delay for subsequent writes.
	Short  bool
	Prefix []byte
}

const forgetFlag, shortFlag = 1, 2

// AppendTo appends the payload of a Rewrite.
func (r Rewrite) AppendTo(dst []byte) []byte {
	var flags byte
	if r.Forget {
		flags |= forgetFlag
	}
	if r.Short {
		flags |= shortFlag
	}
	return append(append(dst, flags), r.Prefix...)
}

// DecodeRewrite decodes the payload of a Rewrite. The result aliases b. Errors wrap ErrCorrupt.
func DecodeRewrite(b []byte) (Rewrite, error) {
	if len(b) > 0 && b[0] <= forgetFlag|shortFlag {
		if _, _, sortKey, err := key.DecodeStored(b[1:]); err == nil && len(sortKey) == 0 {
			return Rewrite{Forget: b[0]&forgetFlag != 0, Short: b[0]&shortFlag != 0, Prefix: b[1:]}, nil
		}
	}
	return Rewrite{}, fmt.Errorf("%w: rewrite %.64x", ErrCorrupt, b)
}
