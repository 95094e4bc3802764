package aerospike

import "encoding/binary"

// Row is a command in a batch. Its answer has Index in place of a timeout.
type Row struct {
	Index  uint32
	Digest []byte
	Message
}

// fullRow is the kind of row that has all four infos, generation and TTL.
const fullRow = 0x1e

// Batch combines commands into one request. Every row is written in full, never as a repetition of
// the one before. The layout has no timeout per row, and only 16 bits of the generation.
func Batch(rows []Row) Message {
	b := AppendField(nil, FieldBatch, nil)
	b = append(binary.BigEndian.AppendUint32(b, uint32(len(rows))), 0)
	for i := range rows {
		r := &rows[i]
		b = append(binary.BigEndian.AppendUint32(b, r.Index), r.Digest...)
		b = append(b, fullRow, r.Info1, r.Info2, r.Info3, r.Info4)
		b = binary.BigEndian.AppendUint16(b, uint16(r.Generation))
		b = binary.BigEndian.AppendUint32(b, r.TTL)
		b = binary.BigEndian.AppendUint16(b, r.FieldCount)
		b = binary.BigEndian.AppendUint16(b, r.OpCount)
		b = append(append(b, r.Fields...), r.Ops...)
	}
	binary.BigEndian.PutUint32(b, uint32(len(b)-4))
	return Message{Info1: Info1Batch | Info1Read, FieldCount: 1, Fields: b}
}

// Frame is the message in a frame of its own.
func (m *Message) Frame() []byte {
	frame := make([]byte, 0, FrameHeaderLen+MessageHeaderLen+len(m.Fields)+len(m.Ops))
	frame = append(append(m.AppendHeader(AppendFrameHeader(frame, TypeMessage)), m.Fields...), m.Ops...)
	EndFrame(frame, 0)
	return frame
}
