package aerospike

import (
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
)

// maxTTL is ten years in seconds.
const maxTTL = 10 * 365 * 24 * 3600

// form parses the operations into c.ops and does the validation that needs no record. A write keeps
// its operations in wire format, which is also how they are stored in the log.
func (c *command) form(filter []byte) uint8 {
	m, changed := &c.request, false
	for rest := m.Ops; len(rest) > 0; {
		op, tail, ok := kv.CutOp(rest)
		if !ok {
			return aerospike.Parameter
		}
		if len(op.Name) > maxBinName {
			return aerospike.BinName
		}
		if op.Code == bins.OpRead && op.Name == "" && m.Info1&aerospike.Info1GetAll == 0 {
			op.Name, changed = noBin, true
		}
		updateCollectionOp(&op)
		changed = widenInteger(&op) || updateMemcachedAdd(&op) || changed
		c.ops, rest = append(c.ops, op), tail
	}
	if changed {
		m.Ops = nil
		for _, op := range c.ops {
			m.Ops = aerospike.AppendOp(m.Ops, op.Code, op.Particle, op.Name, op.Value)
		}
	}
	if err := bins.CheckOps(c.ops); err != nil {
		return c.fail(aerospike.Parameter, invalidExpression(err))
	}
	switch {
	case c.writes():
		return c.writeForm(filter)
	case m.Info1&aerospike.Info1Read == 0:
		return aerospike.Parameter
	}
	return c.readForm()
}

const (
	// maxBinName is the length of the longest name of a bin.
	maxBinName = 15
	// noBin is read in place of the empty name, which means all bins to package bins and
	// none to clients that do not ask for all.
	noBin = "\x00"
)

// readForm validates a read. The flags for all bins and for none replace its operations.
func (c *command) readForm() uint8 {
	m := &c.request
	switch {
	case m.Info1&aerospike.Info1NoBins != 0:
		c.ops = c.ops[:0]
	case m.Info1&aerospike.Info1GetAll != 0:
		c.ops = append(c.ops[:0], bins.Op{Code: bins.OpRead})
	}
	for i := range c.ops {
		if kinds[c.ops[i].Code]&isRead == 0 {
			return aerospike.Parameter
		}
	}
	return aerospike.OK
}

// kind holds the properties of an operation that decide in which requests it may appear.
type kind uint8

const (
	isRead      kind = 1 << iota // has a result, and changes nothing
	needsStored                  // makes no sense on a record that is replaced
)

// kinds is indexed by operation code. Plain writes and unknown codes have no properties.
var kinds = [256]kind{
	bins.OpRead:       isRead,
	bins.OpCDTRead:    isRead,
	bins.OpExpRead:    isRead,
	bins.OpBitsRead:   isRead,
	bins.OpHLLRead:    isRead,
	bins.OpTextRead:   isRead,
	bins.OpToText:     isRead,
	bins.OpTextModify: needsStored,
	bins.OpCDTModify:  needsStored,
	bins.OpAdd:        needsStored,
	bins.OpAppend:     needsStored,
	bins.OpPrepend:    needsStored,
	bins.OpTouch:      needsStored,
	bins.OpDeleteAll:  needsStored,
	bins.OpBitsModify: needsStored,
	bins.OpHLLModify:  needsStored,
}

// writeForm builds c.write from the request. A delete ignores any operations and the TTL.
func (c *command) writeForm(filter []byte) uint8 {
	m := &c.request
	w := kv.Operate{Key: c.stored, Set: c.set, UserKey: c.userKey, TTL: m.TTL, Mode: modeOf(m), Filter: filter}
	w.Level1, w.Level2 = true, true
	if step := m.Fields.Get(aerospike.FieldJob); step != nil {
		if w.Job = kv.DecodeJobStep(step); w.Job == nil || c.txn != nil {
			return aerospike.Parameter
		}
	}
	if w.Mode&(kv.GenerationEqual|kv.GenerationGreater) != 0 {
		w.Generation = uint16(m.Generation)
	} else if g := m.Fields.Uint32(aerospike.FieldGeneration); g != 0 {
		w.Mode, w.Generation = w.Mode|kv.SetGeneration, uint16(g)
	}
	c.write = w
	if w.Mode&kv.RemoveRecord != 0 {
		c.ops, c.write.TTL = c.ops[:0], kv.TTLDefault
		return aerospike.OK
	}
	if len(c.ops) == 0 {
		return aerospike.Parameter
	}
	if m.TTL > maxTTL && m.TTL < kv.TTLKeep {
		return c.fail(aerospike.Parameter, invalidTTL)
	}
	c.write.Ops = m.Ops
	return c.mixForm()
}

// mixForm rejects a write whose operations contradict each other or the flags of the message.
func (c *command) mixForm() uint8 {
	m := &c.request
	reads, readsAll := 0, 0
	for i := range c.ops {
		op := &c.ops[i]
		k := kinds[op.Code]
		removes := op.Code == bins.OpWrite && op.Particle == bins.ParticleNone
		if c.write.Mode&kv.ReplaceBins != 0 && (k&needsStored != 0 || removes) {
			return aerospike.Parameter
		}
		if k&isRead != 0 {
			reads++
			if op.Code == bins.OpRead && op.Name == "" {
				readsAll++
			}
		}
	}
	switch {
	case reads > 0 && m.Info1&aerospike.Info1Read == 0,
		(readsAll > 0) != (m.Info1&aerospike.Info1GetAll != 0),
		readsAll > 0 && (reads > 1 || m.Info2&aerospike.Info2RespondAllOps != 0):
		return aerospike.Parameter
	}
	return aerospike.OK
}

// modeOf translates the write policy flags of a message.
func modeOf(m *aerospike.Message) (mode kv.Mode) {
	for _, b := range [...]struct {
		set  bool
		mode kv.Mode
	}{
		{m.Info2&aerospike.Info2Delete != 0, kv.RemoveRecord},
		{m.Info2&aerospike.Info2GenerationEqual != 0, kv.GenerationEqual},
		{m.Info2&aerospike.Info2GenerationGreater != 0, kv.GenerationGreater},
		{m.Info2&aerospike.Info2CreateOnly != 0, kv.MustNotExist},
		{m.Info3&aerospike.Info3UpdateOnly != 0, kv.MustExist},
		{m.Info3&aerospike.Info3ReplaceOnly != 0, kv.MustExist | kv.ReplaceBins},
		{m.Info3&aerospike.Info3CreateOrReplace != 0, kv.ReplaceBins},
	} {
		if b.set {
			mode |= b.mode
		}
	}
	if mode&kv.RemoveRecord != 0 { // which asks for nothing but the generation
		mode &= kv.RemoveRecord | kv.GenerationEqual | kv.GenerationGreater
	}
	return mode
}
