package rdb

import (
	"errors"
	"fmt"
	"io"
	"strconv"
)

// The encodings of strings and hashes. The encodings of the other types are in skip.go.
const (
	plainString          = 0
	plainHash            = 4  // count, then names and values
	ziplistHash          = 13 // one string with all names and values
	listpackHash         = 16
	expiringHashOfValkey = 22 // like plainHash, with an expiry time after each value
	// the earliest expiry time, then like plainHash, with an offset from that time before each name
	expiringHash         = 24
	expiringListpackHash = 25 // the earliest expiry time, then like listpackHash, with an expiry time after each value
)

var errLargeValue = fmt.Errorf("a value is %w", ErrTooLarge)

// value tracks the part of a string or a hash that has not been read yet.
type value struct {
	encoding   byte
	left       uint64 // the number of unread fields in the input; a ziplist or a listpack counts as one
	earliestMS int64
	packed     *packed // set once the ziplist or listpack has been read from the input
}

// begin reads the header of a string or a hash. A value of any other type is skipped entirely.
func (v *value) begin(d *decoder, encoding byte) Type {
	*v = value{encoding: encoding, left: 1}
	switch {
	case encoding == plainString:
		return String
	case encoding == plainHash, encoding == expiringHashOfValkey && d.valkey():
		v.left = d.number()
	case encoding == ziplistHash, encoding == listpackHash:
	case encoding == expiringHash && !d.valkey():
		v.earliestMS, v.left = int64(d.littleEndian(8)), d.number()
	case encoding == expiringListpackHash && !d.valkey():
		d.skip(8)
	default:
		v.left = 0
		return d.skipValue(encoding)
	}
	return Hash
}

// next returns the next field, or io.EOF.
func (v *value) next(d *decoder) (f Field, err error) {
	switch {
	case d.err != nil:
	case v.packed != nil:
		f, err = v.nextPacked(d)
	case v.left == 0:
		err = io.EOF
	default:
		v.left--
		f, err = v.read(d)
	}
	if d.err != nil {
		return Field{}, d.err
	}
	return f, err
}

// read reads the next field from the input.
func (v *value) read(d *decoder) (f Field, err error) {
	nameFits := true
	var valueFits bool
	switch v.encoding {
	case plainString:
		f.Value, valueFits = d.string()
	case ziplistHash, listpackHash, expiringListpackHash:
		all, fits := d.string()
		if !fits {
			return f, errLargeValue
		}
		v.packed = openPacked(all, v.encoding == ziplistHash)
		return v.nextPacked(d)
	default:
		if v.encoding == expiringHash {
			if distance := d.number(); distance > 0 {
				f.ExpiryMS = max(v.earliestMS+int64(distance)-1, 1)
			}
		}
		f.Name, nameFits = d.string()
		if f.Value, valueFits = d.string(); v.encoding == expiringHashOfValkey {
			f.ExpiryMS = max(int64(d.littleEndian(8)), 0) // -1 means no expiry
		}
	}
	if !nameFits || !valueFits {
		return f, errLargeValue
	}
	return f, nil
}

func (v *value) nextPacked(d *decoder) (f Field, err error) {
	p := v.packed
	if p.ended() {
		return f, io.EOF
	}
	if f.Name, f.Value = p.next(), p.next(); v.encoding == expiringListpackHash {
		f.ExpiryMS, err = strconv.ParseInt(string(p.next()), 10, 64)
	}
	if p.damaged || err != nil || f.ExpiryMS < 0 {
		d.fail(errors.New("the packed encoding of a small hash is damaged"))
	}
	return f, d.err
}

// skip skips the remaining fields in the input, without holding them in memory.
func (v *value) skip(d *decoder) {
	limit := d.maxString
	for d.maxString = 0; v.left > 0 && d.err == nil; v.left-- {
		_, _ = v.read(d) // any relevant error is recorded in d.err
	}
	d.maxString, v.packed = limit, nil
}

// all returns the remaining fields. It fails if they need more than maxBytes.
func (v *value) all(d *decoder, maxBytes int) (fields []Field, err error) {
	for {
		f, err := v.next(d)
		switch maxBytes -= FieldCost + len(f.Name) + len(f.Value); {
		case errors.Is(err, io.EOF):
			return fields, nil
		case err != nil:
			return nil, err
		case maxBytes < 0:
			return nil, errLargeValue
		}
		fields = append(fields, f)
	}
}
