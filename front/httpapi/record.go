package httpapi

import (
	"cmp"
	"context"
	"math"
	"net/http"
	"strconv"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/gateway"
)

// ttlHeader is the response header that holds a record's remaining TTL in whole seconds. It is omitted if the
// record has no TTL.
const ttlHeader = "Arion-TTL"

// operation builds an operation of the given kind on the record that the URL identifies.
func (r *request) operation(kind kv.Kind) (*operation, error) {
	for _, name := range []string{"hash_key", "sort_key"} {
		if !r.params.has(name) {
			return nil, errInvalid.because("%s is missing; for an empty key, use %[1]s=", name)
		}
	}
	life, err := r.lifetimeOf(r.params)
	if err != nil {
		return nil, err
	}
	o := &operation{kind: kind, hashKey: []byte(r.params["hash_key"]), sortKey: []byte(r.params["sort_key"]), life: life}
	if kind == kv.KindPut {
		o.value, err = r.body()
	} else if kind != kv.KindPatch { // an update's body was already parsed into parameters
		err = r.refuseBody()
	}
	if err == nil && kind != kv.KindGet {
		err = addPreconditions(o, r.http.Header)
	}
	if err != nil {
		return nil, err
	}
	return o, o.check()
}

// get responds with the record's value as raw bytes.
func (r *request) get(ctx context.Context) error {
	o, err := r.operation(kv.KindGet)
	if err != nil {
		return err
	}
	found, err := r.run(ctx, o)
	if err != nil {
		return err
	}
	r.describe(&found)
	switch ifMatch := entityTags(r.http.Header, "If-Match"); {
	case len(ifMatch) > 0 && !matches(ifMatch, found.Version):
		return errPrecondition
	case matches(strong(entityTags(r.http.Header, "If-None-Match")), found.Version):
		r.w.WriteHeader(http.StatusNotModified)
	default:
		writeBody(r.w, http.StatusOK, "application/octet-stream", found.Value)
	}
	return nil
}

// describe sets the response headers for a record's version (ETag) and TTL.
func (r *request) describe(record *outcome) {
	r.w.Header().Set("ETag", etag(record.Version))
	if left := gateway.SecondsLeft(&record.Record, record.now); left != nil {
		r.w.Header().Set(ttlHeader, strconv.FormatUint(uint64(*left), 10))
	}
}

func (r *request) put(ctx context.Context) error { return r.write(ctx, kv.KindPut) }

func (r *request) delete(ctx context.Context) error { return r.write(ctx, kv.KindRemove) }

// patch changes the TTL of a record without changing its value.
func (r *request) patch(ctx context.Context) error {
	if !r.params.has("ttl") {
		return errInvalid.because(
			"PATCH changes the TTL: specify ttl=SECONDS, ttl=never, or ttl=none for the table's default")
	}
	if r.params["ttl"] == "none" {
		delete(r.params, "ttl")
	}
	return r.write(ctx, kv.KindExpire)
}

func (r *request) write(ctx context.Context, kind kv.Kind) error {
	o, err := r.operation(kind)
	if err != nil {
		return err
	}
	written, err := r.run(ctx, o)
	if err != nil {
		return err
	}
	if written.Version != 0 {
		r.w.Header().Set("ETag", etag(written.Version))
	}
	r.w.WriteHeader(http.StatusNoContent)
	return nil
}

// errNotDecimal rejects decimal=false. The parameter is accepted because the Python client of 1.4.0 sends it.
var errNotDecimal error = errInvalid.because("counters are always decimal, so decimal cannot be false")

// increment adds to a counter and responds with the new value. The response is a decimal number, which is
// both the stored form and valid JSON.
func (r *request) increment(ctx context.Context) error {
	o, err := r.operation(kv.KindAdd)
	if err != nil {
		return err
	}
	if o.by, err = r.params.integer("by", 1, math.MinInt64, math.MaxInt64); err != nil {
		return err
	}
	if decimal, err := r.params.flag("decimal"); r.params.has("decimal") && !decimal {
		return cmp.Or(err, errNotDecimal)
	}
	added, err := r.run(ctx, o)
	if err != nil {
		return err
	}
	writeJSON(r.w, http.StatusOK, added.sum)
	return nil
}
