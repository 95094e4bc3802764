package route

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/release"
)

// A receipt has a fingerprint, which tells the repetition of a transaction from another transaction with the same id.
// A repetition may reach a server of another release, so the fingerprint of a request must not change.
//
// Updates have two: release 0.11 encodes the amount of "n += 19.90" as it was written, and later releases as 19.9.

// fingerprintOf leaves out when records expire, which a client may derive from its clock each time. It also leaves
// out when conditions are tested, which depends on the release level.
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

// fingerprintToStore returns the fingerprint that the release of a level computes.
func fingerprintToStore(t *kv.Transaction, level int32) uint64 {
	if level <= release.Queries.Level() {
		if written := t.PartsAsWritten(); written != nil {
			return fingerprintOf(written)
		}
	}
	return fingerprintOf(t.Parts)
}

// mayHaveFingerprint reports whether any release gives a transaction the stored fingerprint.
func mayHaveFingerprint(t *kv.Transaction, stored uint64) bool {
	return stored == fingerprintOf(t.Parts) || stored == fingerprintOf(t.PartsAsWritten()) ||
		stored == fingerprintOf(normalised(t.Parts))
}

// normalised returns the parts of a client of release 0.11 as a later client sends them.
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
