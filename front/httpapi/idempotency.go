package httpapi

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"net/http"
	"strings"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/unicode15"
)

// idempotencyHeader carries a client-chosen key for a request. The request's writes are applied at most once,
// however often it is retried.
const idempotencyHeader = "Idempotency-Key"

var errKeyReused = failure{Status: http.StatusUnprocessableEntity, Code: "key_reused",
	Message: "this " + idempotencyHeader + " was already used for a different request, so this write was not applied"}

var errResultsLost = failure{Status: http.StatusConflict, Code: "results_lost", Message: kv.Detail(kv.ErrResultsLost)}

// blockedBy decides whether later operations on a record may run after a write to that record returned err. It
// returns nil if they may, and otherwise the error to report for them.
//
// If the batch is idempotent, a retry executes the failed write again but only replays the stored results of
// the later operations. Letting them run would therefore apply the writes out of order.
func (r *request) blockedBy(err error) error {
	if err == nil || r.key == "" && r.writeIDs.IsZero() {
		return nil
	}
	switch asFailure(err).Code {
	case errNoRecord.Code, errPrecondition.Code, errNotANumber.Code, errNotUpdated.Code, errResultsLost.Code:
		return nil // these outcomes are stored and replayed too
	case errKeyReused.Code, errTableReplaced.Code:
		return err
	}
	return errUnavailable.because(
		"this operation was not executed because an earlier write to the same record failed; retry the batch")
}

// takeIdempotencyKey reads the Idempotency-Key header, unless the request is a GET or HEAD. The key may be
// enclosed in quotes.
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

// noteBody computes the request's fingerprint from its parameters and body, if the request has an idempotency
// key.
func (r *request) noteBody(body []byte) {
	if r.key != "" {
		r.fingerprint = r.fingerprintOf(r.params, body)
	}
}

// fingerprintOf returns a hash of the request, which is used to detect an idempotency key being reused for a
// different request. The hash is stored in receipts, so the algorithm must not change between releases.
func (r *request) fingerprintOf(p params, body []byte) uint64 {
	h := r.http.Header
	digest := sha256.Sum256(fmt.Appendf(nil, "%s %s %s %s %x", r.http.Method, p.quoted(),
		quotedList(h.Values("If-Match")), quotedList(h.Values("If-None-Match")), sha256.Sum256(body)))
	return binary.BigEndian.Uint64(digest[:])
}

// writeID returns the ID for one write of the request. The index argument is the number of preceding operations
// in the request, and the place argument is the number of preceding writes to the same hash key. If the result
// is zero, the router generates an ID.
func (r *request) writeID(hashKey []byte, index, place int) kv.WriteID {
	if r.key != "" {
		return kv.NamedID(fmt.Sprintf("%s %d %s", unicode15.Quote(hashKey), place, r.key), r.fingerprint)
	}
	id := r.writeIDs
	if !id.IsZero() {
		id.Sequence += uint64(index)
	}
	return id
}

// recordID derives a write ID from the request's idempotency key. The ID is specific to one record or range
// under the given hash key. The variadic arguments identify that record or range.
func (r *request) recordID(hashKey []byte, target ...string) kv.WriteID {
	return kv.NamedID(fmt.Sprintf("%s %s %s", unicode15.Quote(hashKey), quotedList(target), r.key), r.fingerprint)
}

// soleWriteID returns the write ID for a request that makes a single write. The ID is specific to the record or
// range that the variadic arguments identify. A service can therefore use one idempotency key, received from its
// own caller, for writes to several records.
func (r *request) soleWriteID(hashKey []byte, target ...string) kv.WriteID {
	if r.key == "" || len(hashKey) == 0 { // with an empty hash key, the sort key determines where the outcome is stored
		return r.writeID(hashKey, 0, 0)
	}
	return r.recordID(hashKey, target...)
}
