package gossip

import (
	"encoding/binary"
	"math"

	"github.com/hashicorp/memberlist"
)

// Without encryption, anyone who can reach the gossip port can make memberlist allocate far more
// memory than they sent. The transport screens input with the functions below. They depend on
// memberlist's private wire format, and need to be reviewed when it is upgraded.

// Kinds of memberlist's messages, from its net.go.
const (
	kindPing       = 0
	kindAck        = 2
	kindPushPull   = 6
	kindCompound   = 7
	kindCompressed = 9
	kindEncrypted  = 10
	kindChecked    = 12
	kindError      = 13
	checkedHead    = 1 + 4
)

// packed finds compressed messages in a packet. Nodes send none, and memberlist would
// unpack one of a kilobyte to hundreds, into a queue of a thousand.
func packed(b []byte) bool {
	b, _, err := memberlist.RemoveLabelHeaderFromPacket(b)
	if err == nil && len(b) >= checkedHead && b[0] == kindChecked {
		b = b[checkedHead:]
	}
	if err != nil || len(b) < 2 {
		return false // memberlist says what is wrong with it
	}
	if b[0] != kindCompound {
		return b[0] == kindCompressed
	}
	count, parts := int(b[1]), b[2:] // lengths u16 BE, then the messages
	for i, at := 0, 2*count; i < count && at < len(parts); i++ {
		if parts[at] == kindCompressed || parts[at] == kindCompound {
			return true
		}
		at += int(binary.BigEndian.Uint16(parts[2*i:]))
	}
	return false
}

// encrypted reports whether a stream's message is one that memberlist will believe only
// with the right key.
func encrypted(b []byte) bool {
	b, _, err := memberlist.RemoveLabelHeaderFromPacket(b)
	return err == nil && len(b) > 0 && b[0] == kindEncrypted
}

// plausible reports whether a stream's message is of a kind that nodes send, and has
// what its header says: memberlist makes room for up to a million nodes and 20 MB
// before it looks.
func plausible(b []byte) bool {
	b, _, err := memberlist.RemoveLabelHeaderFromPacket(b)
	if err != nil || len(b) == 0 {
		return false
	}
	if b[0] != kindPushPull {
		return b[0] == kindPing
	}
	d := newDecoder(b[1:])
	nodes, user := d.pushPullHeader()
	const minNode = 20 // bytes of a node's state
	return d.OK() && nodes*minNode+user <= uint64(d.Len())
}

// plausibleAnswer is plausible for what comes back on a stream that this node has opened.
func plausibleAnswer(b []byte) bool {
	return len(b) > 0 && (b[0] == kindAck || b[0] == kindError) || plausible(b)
}

// pushPullHeader reads {Nodes: int, UserStateLen: int, Join: bool} in MessagePack, as
// memberlist writes it.
func (d *decoder) pushPullHeader() (nodes, user uint64) {
	const mapOf3, shortText, isFalse, isTrue = 0x83, 0xa0, 0xc2, 0xc3
	if d.Byte() != mapOf3 {
		d.Fail("invalid push-pull header")
	}
	for range 3 {
		switch d.Text(int(d.Byte()) - shortText) {
		case "Nodes":
			nodes = d.msgpackUint()
		case "UserStateLen":
			user = d.msgpackUint()
		case "Join":
			if b := d.Byte(); b != isFalse && b != isTrue {
				d.Fail("invalid push-pull header")
			}
		default:
			d.Fail("invalid push-pull header")
		}
	}
	return nodes, user
}

// msgpackUint reads a number below 2^31 of any width, signed or not.
func (d *decoder) msgpackUint() (v uint64) {
	const small, uint8Tag, int64Tag = 0x7f, 0xcc, 0xd3
	tag := d.Byte()
	if tag <= small {
		return uint64(tag)
	}
	if tag < uint8Tag || tag > int64Tag {
		d.Fail("number")
		return 0
	}
	for range 1 << ((tag - uint8Tag) % 4) {
		v = v<<8 | uint64(d.Byte())
	}
	return d.atMost(v, math.MaxInt32)
}
