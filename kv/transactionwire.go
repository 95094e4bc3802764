package kv

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/arionkv/arion/kv/object"
)

// Parts have the same encoding in requests and in the raft log. A count is a u32; see Decoder for the other
// notation.
//
//	transaction: pipeline u8 │ id, block │ count │ parts
//	part:        hash key, block │ blind u8 │ count │ conditions │ count │ mutations │ operations, block
//	mutation:    3 add │ sort key, block │ expire u32 │ delta i64, or any mutation of a Txn

// AppendTo appends the encoded transaction, which must have passed Check.
func (t *Transaction) AppendTo(dst []byte) []byte {
	return AppendParts(appendBlock(appendBool(dst, t.Pipeline), []byte(t.ID)), t.Parts)
}

// DecodeTransaction decodes the output of Transaction.AppendTo. The result shares memory with b. It does not
// call Check. Errors wrap ErrWire.
func DecodeTransaction(b []byte) (Transaction, error) {
	f := fieldsOf(b)
	t := Transaction{Pipeline: f.flag(), ID: string(f.block()), Parts: f.parts(nil)}
	if !f.OK() || f.Len() > 0 {
		return Transaction{}, fmt.Errorf("%w: transaction of %d bytes", ErrWire, len(b))
	}
	return t, nil
}

// AppendParts appends the number of parts, followed by their encodings.
func AppendParts(dst []byte, parts []Part) []byte {
	be := binary.BigEndian
	dst = be.AppendUint32(dst, uint32(len(parts)))
	for i := range parts {
		p := &parts[i]
		dst = be.AppendUint32(appendBool(appendBlock(dst, p.HashKey), p.Blind), uint32(len(p.If)))
		for j := range p.If {
			dst = p.If[j].appendTo(dst)
		}
		dst = be.AppendUint32(dst, uint32(len(p.Do)))
		for j := range p.Do {
			dst = p.Do[j].appendTo(dst)
		}
		dst = appendBlock(dst, p.Ops)
	}
	return dst
}

func (p *Part) size() int {
	n := blockLen + len(p.HashKey) + 1 + 4 + 4 + blockLen + len(p.Ops)
	for i := range p.If {
		n += p.If[i].size()
	}
	for i := range p.Do {
		n += p.Do[i].size()
	}
	return n
}

// parts decodes the output of AppendParts, reusing the memory of spare. It fails if there are more items than
// a valid transaction can contain, because a decoded item takes far more memory than its encoding.
func (f *fields) parts(spare []Part) (parts []Part) {
	const maxItems = MaxTransactionBytes / (1 + blockLen)
	items := 0
	count := func() int {
		n := f.u32()
		items += int(n)
		f.failIf(items > maxItems || uint64(n) > uint64(f.Len()/(1+blockLen)))
		if !f.OK() {
			return 0
		}
		return int(n)
	}
	n := count()
	for parts = slices.Grow(spare[:0], min(n, MaxPipelineKeys)); n > 0 && f.OK(); n-- {
		p := Part{HashKey: f.block(), Blind: f.flag()}
		if i := len(parts); i < len(spare) {
			p.If, p.Do = spare[i].If[:0], spare[i].Do[:0]
		}
		for n := count(); n > 0 && f.OK(); n-- {
			p.If = append(p.If, f.condition())
		}
		left := count()
		for p.Do = slices.Grow(p.Do, left); left > 0 && f.OK(); left-- {
			p.Do = append(p.Do, f.mutation())
		}
		p.Ops = f.block()
		parts = append(parts, p)
	}
	return parts
}

// AppendTo appends the encoded verdict. This encoding is stored in receipts. Numbers are unsigned varints.
//
//	status u8 │ fault u8 │ repeated u8 │ part │ index │ number │ count │ results
//	result: count │ for each: exists u8 and a record as in a row │ length │ results of the operations
func (v *Verdict) AppendTo(dst []byte) []byte {
	size := 3 * binary.MaxVarintLen64
	for i := range v.Results {
		size += v.Results[i].Size()
	}
	dst = slices.Grow(dst, size)
	dst = appendCount(appendCount(appendBool(append(dst, byte(v.Status), byte(v.Fault)), v.Repeated), v.Part), v.Index)
	dst = appendCount(binary.AppendUvarint(dst, v.Number), len(v.Results))
	for _, r := range v.Results {
		dst = appendCount(dst, len(r.Got))
		for i := range r.Got {
			dst = appendRecord(appendBool(dst, r.Got[i].Exists), &r.Got[i].Record)
		}
		dst = appendText(dst, r.Results)
	}
	return dst
}

// DecodeVerdict decodes the output of Verdict.AppendTo. The result shares memory with b. Errors wrap ErrWire.
func DecodeVerdict(b []byte) (Verdict, error) { return readVerdict(b, true) }

// readVerdict decodes a verdict. If keep is false, it validates the results but does not return them.
func readVerdict(b []byte, keep bool) (Verdict, error) {
	f := fieldsOf(b)
	v := Verdict{
		Status: Status(f.Byte()), Fault: object.Fault(f.Byte()), Repeated: f.flag(),
		Part: f.limit(), Index: f.limit(), Number: f.Uint(),
	}
	for n := f.limit(); n > 0 && f.OK(); n-- {
		var r PartResult
		for n := f.limit(); n > 0 && f.OK(); n-- {
			if got := (Got{Exists: f.flag(), Record: f.record()}); keep {
				r.Got = append(r.Got, got)
			}
		}
		r.Results = f.Field()
		if keep {
			v.Results = append(slices.Grow(v.Results, min(n, MaxTransactionKeys)), r)
		}
	}
	if !f.OK() || f.Len() > 0 {
		return Verdict{}, fmt.Errorf("%w: verdict of %d bytes", ErrWire, len(b))
	}
	return v, nil
}

// Size returns the approximate size of the result in bytes; see MaxTransactionResults.
func (r *PartResult) Size() int {
	const perRecord = 32
	n := len(r.Results)
	for i := range r.Got {
		n += perRecord + len(r.Got[i].Value)
	}
	return n
}
