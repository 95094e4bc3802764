package httpapi

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/kv/unicode15"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
)

// idempotencyHeader names a request, whose writes then count once however often it is sent.
const idempotencyHeader = "Idempotency-Key"

var errKeyReused = failure{Status: http.StatusUnprocessableEntity, Code: "key_reused",
	Message: "this " + idempotencyHeader + " was already used for a different request, so this write was not applied"}

var errResultsLost = failure{Status: http.StatusConflict, Code: "results_lost", Message: kv.Detail(kv.ErrResultsLost)}

// holdsUp returns the error for the operations on a record that follow a write which has ended with err, or nil if they
// may run. A repetition of the batch would run a refused write again, and so after those that it only remembers.
func (r *request) holdsUp(err error) error {
	if err == nil || r.key == "" && r.writeIDs.IsZero() {
		return nil
	}
	switch asFailure(err).Code {
	case errNoRecord.Code, errPrecondition.Code, errNotANumber.Code, errNotUpdated.Code, errResultsLost.Code:
		return nil // these outcomes are remembered too
	case errKeyReused.Code, errTableReplaced.Code:
		return err
	}
	return errUnavailable.because("an earlier write of this record has failed, " +
		"so this request has not carried out the operation; repeat the batch")
}

// takeIdempotencyKey reads the header of a request that may write. The key may stand in quotes.
func (r *request) takeIdempotencyKey() error {
	keys := r.http.Header.Values(idempotencyHeader)
	if len(keys) == 0 || r.http.Method == http.MethodGet || r.http.Method == http.MethodHead {
		return nil
	}
	r.key = strings.Trim(keys[0], `"`)
	if len(keys) > 1 || checkTransactionID(r.key) != nil {
		return errInvalid.because("specify a single %s of 1 to %d bytes", idempotencyHeader, kv.MaxTransactionIDLen)
	}
	return nil
}

// noteBody completes the fingerprint of a request that has a key.
func (r *request) noteBody(body []byte) {
	if r.key != "" {
		r.fingerprint = r.fingerprintOf(r.params, body)
	}
}

// fingerprintOf tells requests apart. Receipts store it, so it must not change between releases.
func (r *request) fingerprintOf(p params, body []byte) uint64 {
	h := r.http.Header
	digest := sha256.Sum256(fmt.Appendf(nil, "%s %s %s %s %x", r.http.Method, p.quoted(),
		quotedList(h.Values("If-Match")), quotedList(h.Values("If-None-Match")), sha256.Sum256(body)))
	return binary.BigEndian.Uint64(digest[:])
}

// named reports whether the request's key is heeded. A cluster below release.WriteIDs has always ignored the header.
func (r *request) named() bool { return r.key != "" && release.WriteIDs.In(r.gate.ReleaseLevel()) }

// writeID returns the id of a write. index counts the operations of the request before it, and place the writes of the
// same hash key. If the id is zero, the router makes its own.
func (r *request) writeID(hashKey []byte, index, place int) kv.WriteID {
	if r.named() {
		return kv.NamedID(fmt.Sprintf("%s %d %s", unicode15.Quote(hashKey), place, r.key), r.fingerprint)
	}
	id := r.writeIDs
	if !id.IsZero() {
		id.Sequence += uint64(index)
	}
	return id
}

// recordID returns the id that the request's key has for the records that target describes, within a hash key.
func (r *request) recordID(hashKey []byte, target ...string) kv.WriteID {
	return kv.NamedID(fmt.Sprintf("%s %s %s", unicode15.Quote(hashKey), quotedList(target), r.key), r.fingerprint)
}

// soleWriteID returns the id of a request's only write. Its key belongs to the record or range that target describes,
// so that a service can pass on the key of its caller to several writes.
//
// Below release.RecordKeys the key belongs to the hash key. A request may be repeated across the change of level, so
// around that time an outcome that is stored under the other id comes first.
func (r *request) soleWriteID(ctx context.Context, hashKey []byte, target ...string) (kv.WriteID, error) {
	id := r.writeID(hashKey, 0, 0)
	if !id.Named() || len(hashKey) == 0 { // without a hash key, the sort key decides where the outcome is stored
		return id, nil
	}
	other := r.recordID(hashKey, target...)
	if release.RecordKeys.In(r.gate.ReleaseLevel()) {
		id, other = other, id
	}
	if !r.gate.MayHaveReceiptsOf(release.WriteIDs.Level()) {
		return id, nil
	}
	used, err := r.isUsed(ctx, hashKey, other)
	if used {
		return other, nil
	}
	return id, err
}

// isUsed reports whether a named id has an outcome. It sends an empty write under that id, which stores nothing.
func (r *request) isUsed(ctx context.Context, hashKey []byte, id kv.WriteID) (bool, error) {
	id.Fingerprint = ^id.Fingerprint | 1
	c := route.Call{Op: load.Txn, Needs: acl.Write, Stage: gate.Free, Write: &kv.Txn{HashKey: hashKey}, ID: id}
	err := r.call(ctx, &c)
	if errors.Is(err, errKeyReused) {
		return true, nil
	}
	return false, err
}
