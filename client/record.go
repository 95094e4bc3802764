package client

import (
	"context"
	"time"

	"github.com/arionkv/arion/client/internal/wire"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/key"
)

// Versioned is a value with what the servers know of it.
type Versioned struct {
	Value []byte
	// Version is that of its last write. Versions grow with each write of a shard, and
	// never come again; no record has 0.
	Version uint64
	Expires time.Time // zero = never
	Written time.Time // by the clock of the shard
}

var opGetRecord = opSpec{name: "get-record", class: classRead}

// GetRecord reads a value with its version. A record that does not exist is ErrNotFound.
// Servers of Apache Pegasus answer ErrNotSupported.
func (t *Table) GetRecord(ctx context.Context, hashKey, sortKey []byte) (Versioned, error) {
	return t.getRecord(hashKey, sortKey).wait(ctx)
}

// GetRecordAsync is GetRecord without waiting.
func (t *Table) GetRecordAsync(ctx context.Context, hashKey, sortKey []byte) *Deferred[Versioned] {
	return t.getRecord(hashKey, sortKey).async(ctx, t.c)
}

func (t *Table) getRecord(hashKey, sortKey []byte) prepared[Versioned] {
	if err := checkKey(opGetRecord.name, t.name, hashKey, false); err != nil {
		return prepared[Versioned]{err: err}
	}
	return prepare(t, &opGetRecord, key.Hash(hashKey, sortKey), frame.RPCArionGet, &arion.GetRequest{Key: key.Append(nil, hashKey, sortKey)}, decodeRecord)
}

func decodeRecord(c *pendingCall, body []byte) (Versioned, error) {
	resp := arion.NewGetResponse()
	switch err := wire.Decode(body, resp); {
	case err != nil:
		return Versioned{}, c.badDecode(err)
	case resp.Status != 0:
		return Versioned{}, c.badStatus(resp.Status)
	case resp.Record == nil:
		return Versioned{}, c.badDecode(errNoField)
	case !resp.Record.Exists:
		return Versioned{}, c.badStatus(statusNotFound)
	}
	return recordOf(resp.Record), nil
}

// recordOf copies what the wire has.
func recordOf(r *arion.VersionedRecord) Versioned {
	return Versioned{Value: append([]byte{}, r.Value...), Version: uint64(r.Version), Expires: expiresAt(uint32(r.Expire)), Written: time.UnixMilli(r.WriteTimeMs)}
}

// expiresAt is the time of an expiry as it is stored, zero for never.
func expiresAt(sec uint32) time.Time {
	if sec == 0 {
		return time.Time{}
	}
	return time.Unix(int64(sec)+key.EpochUnix, 0)
}
