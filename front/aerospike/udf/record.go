package udf

import (
	"encoding/binary"

	"github.com/arionkv/arion/kv/bins"
)

// Record is what a function sees. One without bins does not exist.
type Record struct {
	Generation  uint16
	TTL         uint32 // seconds left; 0 = for ever
	UpdatedMS   uint64 // Unix time
	Set, Digest []byte
	UserKey     []byte // the first byte is the type; empty = not known
	Bins        []Bin
}

// epochMS is the Unix time from which scripts count the last update of a record: 2010-01-01 UTC.
const epochMS = 1_262_304_000_000

// Bin is a named value.
type Bin struct {
	Name string
	Value
}

// Outcome is what a function has returned, and what it wants of its record.
type Outcome struct {
	Result  Value
	Written bool   // it has created, updated or removed the record; else the rest means nothing
	Changes []Bin  // bins.ParticleNone removes a bin
	TTL     *int64 // seconds; 0 the default, -1 never, -2 as it is; nil: not set
	DropKey bool
}

// Apply calls the function with a record. The text of the error is for the client.
//
// Lua returns blocks: flags u8 with the time to live i64; the result; name and value of each change.
func (c *Call) Apply(r *Record) (out Outcome, err error) {
	const written, hasTTL, dropKey = 1, 2, 4
	s, err := c.open(c.Pool)
	if err != nil {
		return out, err
	}
	defer c.Pool.put(s)
	blocks, err := callForBlocks(s, "apply", r.encode())
	if err != nil {
		return out, err
	}
	if len(blocks) == 0 || len(blocks)%2 != 0 || len(blocks[0]) != 9 {
		return out, errValue
	}
	flags := blocks[0][0]
	out.Written, out.DropKey = flags&written != 0, flags&dropKey != 0
	if flags&hasTTL != 0 {
		out.TTL = new(int64(binary.BigEndian.Uint64(blocks[0][1:])))
	}
	out.Result, err = unpack(blocks[1])
	for rest := blocks[2:]; len(rest) > 0 && err == nil; rest = rest[2:] {
		change := Bin{Name: string(rest[0])}
		change.Value, err = unpack(rest[1])
		out.Changes = append(out.Changes, change)
	}
	return out, err
}

// encode writes generation u16, time to live u32, last update i64, size u32; set, digest and key as
// blocks; the number of bins u32; name and value of each as blocks.
func (r *Record) encode() []byte {
	var size bins.Size
	for i := range r.Bins {
		size.AddBin(len(r.Bins[i].Name), r.Bins[i].Particle, r.Bins[i].Data)
	}
	key := bins.Pack(bins.ParticleNone, nil)
	if len(r.UserKey) > 0 {
		key = bins.Pack(r.UserKey[0], r.UserKey[1:])
	}
	b := binary.BigEndian.AppendUint16(nil, r.Generation)
	b = binary.BigEndian.AppendUint32(b, r.TTL)
	b = binary.BigEndian.AppendUint64(b, max(r.UpdatedMS, epochMS)-epochMS)
	b = binary.BigEndian.AppendUint32(b, uint32(size.Total(len(r.Set), len(r.UserKey), r.TTL != 0)))
	b = appendBlock(appendBlock(appendBlock(b, r.Set), bins.Pack(bins.ParticleBytes, r.Digest)), key)
	b = binary.BigEndian.AppendUint32(b, uint32(len(r.Bins)))
	for _, bin := range r.Bins {
		b = appendBlock(appendBlock(b, bin.Name), bins.Pack(bin.Particle, bin.Data))
	}
	return b
}
