package apply

import (
	"encoding/binary"
	"errors"

	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/release"
)

// In a table of the bins model, a durable delete keeps the record's generation in a row of its own. A write that
// creates the record again continues that generation, so that a client with an old generation cannot overwrite it.

const (
	// generationRow is the kind of row that holds the generation of a durably deleted record, as a u16.
	generationRow TxnRow = 'g'
	// keepGenerationSec is the lifetime of a generationRow. It determines what is stored, and must never change.
	keepGenerationSec = 24 * 60 * 60
)

// findGenerations sets lockCount.generations if the shard has a live generationRow.
func (o *op) findGenerations() error {
	lower, upper := generationRow.Bounds(o.state.Slots)
	return o.walk(lower, upper, false, func([]byte, found) (bool, error) {
		o.locks.generations = true
		return false, nil
	})
}

// generationOfDelete returns the generation that a durable delete of the live record rec leaves behind, or 0 if a
// truncation has already removed the record.
func (o *op) generationOfDelete(stored []byte, rec *found) (uint16, error) {
	if o.dropped(stored, rec) {
		return 0, nil
	}
	r, err := row.Decode(rec.value)
	if err != nil {
		return 0, corrupt("record", stored, err)
	}
	return r.NextGeneration(), nil
}

// pendingGeneration is like generationOfDelete for the delete of a transaction, which is always durable. It returns 0
// if the record is absent. It invalidates the result of an earlier lookup.
func (o *op) pendingGeneration(stored []byte) (uint16, error) {
	if !o.has(release.DurableDeletes) {
		return 0, nil
	}
	rec, exists, err := o.lookup(stored)
	if err != nil || !exists {
		return 0, err
	}
	return o.generationOfDelete(stored, &rec)
}

// generationUnderLock returns the generation that a transaction continues if it creates a record. The transaction may
// have deleted that record itself. The requirements of keptGeneration apply.
func (o *op) generationUnderLock(stored []byte) (uint16, error) {
	if generation, err := o.pendingGeneration(stored); generation != 0 || err != nil {
		return generation, err
	}
	return o.keptGeneration(stored)
}

// keepGeneration stores the generation of a durably deleted record, unless it is 0.
func (o *op) keepGeneration(stored []byte, generation uint16) {
	if generation != 0 {
		value := binary.BigEndian.AppendUint16(nil, generation)
		o.putRow(generationRow.Key(stored), value, o.header(o.nowSec+keepGenerationSec))
		o.locks.generations = true
	}
}

// keptGeneration returns the generation that keepGeneration has stored, or 0. It must follow a call of op.lock, and
// invalidates the result of an earlier lookup.
func (o *op) keptGeneration(stored []byte) (uint16, error) {
	if !o.locks.generations || !o.has(release.DurableDeletes) {
		return 0, nil
	}
	k := generationRow.Key(stored)
	rec, kept, err := o.lookup(k)
	switch {
	case err != nil || !kept:
		return 0, err
	case len(rec.value) != 2:
		return 0, corrupt("generation", k, errors.New("it must be 2 bytes long"))
	}
	return binary.BigEndian.Uint16(rec.value), nil
}

// forgetGeneration deletes the kept generation of a record that is being stored, so that the generation restarts
// after a later plain delete. The requirements of keptGeneration apply.
func (o *op) forgetGeneration(stored []byte) error {
	generation, err := o.keptGeneration(stored)
	if generation != 0 {
		o.deleteRow(generationRow.Key(stored))
	}
	return err
}
