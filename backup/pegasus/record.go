package pegasus

import (
	"encoding/binary"
	"fmt"
	"strconv"

	"github.com/arionkv/arion/backup"
)

// VersionFamily and VersionKey are where a database says in which form its values are; one of a
// release before 2.0 has no such place.
const (
	VersionFamily = "pegasus_meta_cf"
	VersionKey    = "pegasus_data_version"
)

// Value is a stored one:
//
//	version 0: expire u32 BE │ data
//	version 1: expire u32 BE │ time tag u64 BE │ data
//	version 2: 0x82 │ expire u32 BE │ time tag u64 BE │ data
//	time tag:  microseconds, 56 bits │ cluster, 7 bits │ deleted, 1 bit
type Value struct {
	Expire  uint32 // seconds since 2016, 0 = never
	UnixMS  uint64 // of the write, 0 = not known
	Deleted bool
	Data    []byte // aliases what it was read from
}

// Form is Pegasus's data version, 0 to 2, which selects the layout of a Value. Values of the first
// two carry no mark, so it has to come from the database or from whoever orders a bulk load.
type Form int

// FormOf reads what lies at VersionKey; nothing is the oldest form.
func FormOf(version []byte) (Form, error) {
	if len(version) == 0 {
		return 0, nil
	}
	n, err := strconv.Atoi(string(version))
	if err != nil || n < 0 || n > 2 {
		return 0, fmt.Errorf("unknown value format version %q", version)
	}
	return Form(n), nil
}

const (
	expireLen = 4
	tagLen    = 8
	mark2     = 0x82
)

// Read takes a value apart. Errors wrap backup.ErrDamaged.
func (f Form) Read(b []byte) (v Value, err error) {
	length := expireLen
	if f > 0 {
		length += tagLen
	}
	if f == 2 && len(b) > 0 && b[0] == mark2 {
		b = b[1:]
	} else if f == 2 {
		length = len(b) + 1
	}
	if len(b) < length {
		return v, fmt.Errorf("%w: invalid header in a value of %d bytes", backup.ErrDamaged, len(b))
	}
	v.Expire = binary.BigEndian.Uint32(b)
	if f > 0 {
		tag := binary.BigEndian.Uint64(b[expireLen:])
		v.UnixMS, v.Deleted = tag>>8/1000, tag&1 != 0
	}
	v.Data = b[length:]
	return v, nil
}
