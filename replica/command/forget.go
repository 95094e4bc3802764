package command

import (
	"encoding/binary"
	"fmt"
)

// Forget deletes the changes kept for followers up to a version.
//
//	0                8               16
//	┌────────────────┬───────────────┬────────────────────────┐
//	│ version u64 BE │ bytes u64 BE  │ stamp u64 BE, unless 0 │
//	└────────────────┴───────────────┴────────────────────────┘
type Forget struct {
	Version uint64
	Bytes   uint64 // that they take
	// StampMS is the time of the last of these changes. It requires release.FeedTimes, and is 0 if it is not given.
	StampMS uint64
}

const forgetLen, stampedForgetLen = 16, 24

// AppendTo appends the payload of a Forget.
func (f Forget) AppendTo(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, f.Version), f.Bytes)
	if f.StampMS == 0 {
		return dst
	}
	return binary.BigEndian.AppendUint64(dst, f.StampMS)
}

// DecodeForget reads the payload of a Forget. Errors wrap ErrCorrupt.
func DecodeForget(b []byte) (f Forget, _ error) {
	if len(b) == stampedForgetLen {
		f.StampMS = binary.BigEndian.Uint64(b[forgetLen:])
	}
	if len(b) != forgetLen && f.StampMS == 0 {
		return Forget{}, fmt.Errorf("%w: Forget command has an invalid size of %d bytes", ErrCorrupt, len(b))
	}
	f.Version, f.Bytes = binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])
	return f, nil
}

// ForgetRules removes the swept wipes and truncations that are old enough, up to a version.
//
//	┌──────────────────┐
//	│ delivered u64 BE │
//	└──────────────────┘
type ForgetRules struct {
	// Delivered is the version up to which every outgoing duplication has delivered the shard's changes.
	Delivered uint64
}

// AppendTo appends the payload of a ForgetRules.
func (f ForgetRules) AppendTo(dst []byte) []byte {
	return binary.BigEndian.AppendUint64(dst, f.Delivered)
}

// DecodeForgetRules reads the payload of a ForgetRules. Errors wrap ErrCorrupt.
func DecodeForgetRules(b []byte) (ForgetRules, error) {
	if len(b) != 8 {
		return ForgetRules{}, fmt.Errorf("%w: ForgetRules command has an invalid size of %d bytes", ErrCorrupt, len(b))
	}
	return ForgetRules{Delivered: binary.BigEndian.Uint64(b)}, nil
}
