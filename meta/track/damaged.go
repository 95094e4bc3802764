package track

import "github.com/arionkv/arion/idl/arion"

// RunsDamaged reports whether the replica has found damage in its data, but is still open and applies its log.
// A replica that a failure has closed reports no applied index.
func (r Replica) RunsDamaged() bool {
	damaged := r.State == arion.ReplicaState_FAILED && r.Error != "" && r.Stuck == 0
	return damaged && r.NodeUp && !r.Outdated && r.Applied > 0
}
