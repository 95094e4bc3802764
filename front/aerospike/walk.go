package aerospike

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/key"
)

// queryError is the result code with which a query has ended, or left a partition out.
type queryError uint8

func (e queryError) Error() string {
	return fmt.Sprintf("failed to read the records: result code %d", uint8(e))
}

var errStopped = errors.New("the server is stopping")

// selectionFields are those of a query that say which records are read, and how.
var selectionFields = []aerospike.FieldType{
	aerospike.FieldNamespace, aerospike.FieldSet, aerospike.FieldQueryID, aerospike.FieldRecordsPerSec, aerospike.FieldFilter, aerospike.FieldUpdated,
	aerospike.FieldIndexName, aerospike.FieldIndexRange, aerospike.FieldIndexType, aerospike.FieldIndexContext, aerospike.FieldIndexExpression,
}

// walk runs a query for this server's own use, with the rights of the session, wherever the shards
// are led. take gets the records page by page, valid until it returns; its error ends the walk.
//
// It reuses the client query path: a worker session encodes ordinary reply frames, and its sink
// parses them again. An unavailable partition is an error, so none is skipped silently.
func (s *session) walk(selection *aerospike.Message, partitions []byte, take func(records []aerospike.Message) error) error {
	if len(partitions) == 0 { // the node may know nothing of the namespace
		return nil
	}
	m := aerospike.Message{Info1: selection.Info1, Info2: selection.Info2, Info3: selection.Info3, OpCount: selection.OpCount, Ops: selection.Ops}
	for _, t := range selectionFields {
		if value := selection.Fields.Get(t); value != nil { // an empty filter is an error, and must not pass for none
			m.AddField(t, value)
		}
	}
	m.AddField(aerospike.FieldPartitions, partitions)
	reader := s.worker()
	reader.ofJob = s.ofJob
	defer reader.settle()
	reader.sink = func(frames []byte) error {
		records, err := recordsIn(frames)
		switch {
		case err != nil:
			return err
		case s.stopping.Load():
			return errStopped
		}
		return take(records)
	}
	if err := reader.query(&m); err != nil {
		return err
	}
	if !s.ofJob {
		s.cause = reader.cause
	}
	return reader.flush()
}

// recordsIn parses reply frames back into records, which alias them. Any result other than OK,
// including a partition that is handed back, becomes a queryError.
func recordsIn(frames []byte) (records []aerospike.Message, err error) {
	eachFrame(frames, func(frame []byte) {
		for body := frame[aerospike.FrameHeaderLen:]; len(body) > 0 && err == nil; {
			var m aerospike.Message
			switch m, body, err = aerospike.ParseMessage(body); {
			case err != nil:
			case m.Result != aerospike.OK:
				err = queryError(m.Result)
			case m.Info3&aerospike.Info3Last == 0:
				records = append(records, m)
			}
		}
	})
	return records, err
}

// partitionsIn lists the partitions whose records lie in some slots, as a request does.
func partitionsIn(all []key.Slots) (partitions []byte) {
	for _, slots := range all {
		for slot := endOfPartition(slots.From); slot < slots.To; slot += slotsPerPartition {
			partitions = binary.LittleEndian.AppendUint16(partitions, uint16(slot/slotsPerPartition))
		}
	}
	return partitions
}
