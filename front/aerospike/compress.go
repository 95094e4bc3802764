package aerospike

import (
	"bytes"
	"compress/zlib"
	"encoding/binary"
	"sync"

	"github.com/arionkv/arion/idl/aerospike"
)

const (
	// minCompressed is the size of a frame from which clients compress, too.
	minCompressed = 128
	// zlibWindow: the Go client stops reading when it has all bytes of the original. If they end with
	// a window, it can leave the checksum in the connection, so such a frame is sent plain.
	zlibWindow = 32 << 10
)

var compressors = sync.Pool{New: func() any {
	z, _ := zlib.NewWriterLevel(nil, zlib.BestSpeed) // the level is valid
	return z
}}

// eachFrame calls do for each frame, header included. It trusts the lengths, so it is only for
// output that this server has built.
func eachFrame(frames []byte, do func(frame []byte)) {
	for len(frames) > 0 {
		end := aerospike.FrameHeaderLen + int(binary.BigEndian.Uint32(frames[4:]))
		do(frames[:end])
		frames = frames[end:]
	}
}

// compressed returns frames with those compressed that become smaller by it.
func compressed(frames []byte) (out []byte) {
	eachFrame(frames, func(frame []byte) {
		if len(frame) > minCompressed && len(frame)%zlibWindow != 0 {
			if small := deflate(frame); len(small) < len(frame) {
				frame = small
			}
		}
		out = append(out, frame...)
	})
	return out
}

// deflate wraps a whole frame in a compressed one: a frame header, the original length as a
// big-endian u64, and the zlib stream.
func deflate(frame []byte) []byte {
	b := bytes.NewBuffer(binary.BigEndian.AppendUint64(aerospike.AppendFrameHeader(nil, aerospike.TypeCompressed), uint64(len(frame))))
	z := compressors.Get().(*zlib.Writer)
	defer compressors.Put(z)
	z.Reset(b)
	_, _ = z.Write(frame) // a buffer takes everything
	_ = z.Close()
	aerospike.EndFrame(b.Bytes(), 0)
	return b.Bytes()
}
