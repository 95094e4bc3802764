package route

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/release"
)

// A receipt contains a fingerprint, which distinguishes a retry of a transaction from a different transaction
// with the same ID. A retry may reach a server that runs a different release, so a request's fingerprint must
// never change.
//
// Updates have two possible fingerprints: release 0.11 encodes the amount in "n += 19.90" as written, whereas
// later releases encode it as 19.9.

// fingerprintOf returns the fingerprint of a transaction's parts. It ignores expiry times, which a client may
// recompute from its clock for each retry. It also ignores the point at which conditions are tested, which
// depends on the release level.
func fingerprintOf(parts []kv.Part) uint64 {
	parts = withConditionsFirst(parts)
	for _, p := range parts {
		for i := range p.Do {
			p.Do[i].Expire = min(p.Do[i].Expire, 1)
		}
	}
	digest := sha256.Sum256(kv.AppendParts(nil, parts))
	return binary.BigEndian.Uint64(digest[:])
}

// fingerprintToStore returns t's fingerprint as computed at the given release level.
func fingerprintToStore(t *kv.Transaction, level int32) uint64 {
	if level <= release.Queries.Level() {
		if written := t.PartsAsWritten(); written != nil {
			return fingerprintOf(written)
		}
	}
	return fingerprintOf(t.Parts)
}

// mayHaveFingerprint reports whether any release could have computed the given stored fingerprint from
// transaction t.
func mayHaveFingerprint(t *kv.Transaction, stored uint64) bool {
	return stored == fingerprintOf(t.Parts) || stored == fingerprintOf(t.PartsAsWritten()) ||
		stored == fingerprintOf(normalised(t.Parts))
}

// normalised converts parts from a release 0.11 client to the form that later clients send.
func normalised(parts []kv.Part) []kv.Part {
	parts = kv.CloneParts(parts)
	for _, p := range parts {
		for i, m := range p.Do {
			if m.Kind == kv.KindPatch {
				p.Do[i].Value = expr.NormaliseAmounts(m.Value)
			}
		}
	}
	return parts
}
