package aerospike

import "encoding/binary"

// Bits of Info4 for transactions over several records.
const (
	Info4Verify      = 0x01
	Info4RollForward = 0x02
	Info4RollBack    = 0x04
	Info4OnlyIfLocks = 0x10
)

// Their fields beside FieldTransaction. All three are little-endian.
const (
	FieldVersion  FieldType = 3
	FieldDeadline FieldType = 6 // seconds since ExpiryEpochUnix
)

// Clients write to the monitor of a transaction as to a record with this set and these bins.
const (
	MonitorSet        = "<ERO~MRT"
	MonitorBinID      = "id"
	MonitorBinDigests = "keyds"
	MonitorBinCommit  = "fwd"
)

// MonitorDigest returns the digest of the record that holds a transaction's state. It depends on
// the id alone, so whoever finds a lock can look up whether its transaction has committed.
func MonitorDigest(id uint64) []byte {
	const integerKey = 1
	return Digest(MonitorSet, binary.BigEndian.AppendUint64([]byte{integerKey}, id))
}

// Txn is what the fields of a message say about a transaction. 0 = there is no such field.
type Txn struct {
	ID, Version uint64
	Deadline    uint32
}

const versionLen = 7

// Txn reads them. It is false if one has the wrong length, or the id is 0.
func (f Fields) Txn() (t Txn, ok bool) {
	for ok = true; len(f) > 0 && ok; {
		end := 4 + int(binary.BigEndian.Uint32(f))
		switch v := f[5:end]; FieldType(f[4]) {
		case FieldTransaction:
			t.ID = littleEndian(v)
			ok = len(v) == 8 && t.ID != 0
		case FieldVersion:
			t.Version, ok = littleEndian(v), len(v) == versionLen
		case FieldDeadline:
			t.Deadline, ok = uint32(littleEndian(v)), len(v) == 4
		}
		f = f[end:]
	}
	return t, ok
}

func littleEndian(v []byte) uint64 {
	var b [8]byte
	copy(b[:], v)
	return binary.LittleEndian.Uint64(b[:])
}

// AddField adds a field to a message that owns its fields.
func (m *Message) AddField(t FieldType, value []byte) {
	m.Fields = AppendField(m.Fields, t, value)
	m.FieldCount++
}

// AddTxn adds the fields of t.
func (m *Message) AddTxn(t Txn) {
	if t.ID != 0 {
		m.AddField(FieldTransaction, binary.LittleEndian.AppendUint64(nil, t.ID))
	}
	if t.Version != 0 {
		m.AddField(FieldVersion, binary.LittleEndian.AppendUint64(nil, t.Version)[:versionLen])
	}
	if t.Deadline != 0 {
		m.AddField(FieldDeadline, binary.LittleEndian.AppendUint32(nil, t.Deadline))
	}
}
