package route

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/arionkv/arion/kv"
)

// A receipt contains a fingerprint, which distinguishes a retry of a transaction from a different transaction
// with the same ID. A retry may reach a server that runs a different release, so a request's fingerprint must
// never change.

// fingerprintOf returns the fingerprint of a transaction's parts. It ignores expiry times, which a client may
// recompute from its clock for each retry. It also ignores the point at which conditions are tested, as the
// fingerprints in stored receipts do.
func fingerprintOf(parts []kv.Part) uint64 {
	parts = kv.CloneParts(parts)
	for _, p := range parts {
		for i := range p.If {
			p.If[i].After = 0
		}
		for i := range p.Do {
			p.Do[i].Expire = min(p.Do[i].Expire, 1)
		}
	}
	digest := sha256.Sum256(kv.AppendParts(nil, parts))
	return binary.BigEndian.Uint64(digest[:])
}
