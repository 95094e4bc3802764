package original

import (
	"encoding/binary"
	"fmt"
	"math"
	"strings"

	"github.com/arionkv/arion/kv/bins"
)

// node is a decoded MessagePack value.
type node struct {
	scalar   string // its text, unless it is a collection
	isMap    bool
	order    byte
	children []node // keys and values alternate in a map
}

// decode returns the first value in b, and the bytes after it. It handles the forms that commands and answers use.
func decode(b []byte) (node, []byte) {
	first, b := b[0], b[1:]
	number := func(width int) (n uint64) {
		for _, c := range b[:width] {
			n = n<<8 | uint64(c)
		}
		b = b[width:]
		return n
	}
	var n node
	switch {
	case first < 0x80 || first >= 0xe0:
		n.scalar = fmt.Sprint(int8(first))
	case first < 0xa0:
		return decodeCollection(first < 0x90, int(first&0x0f), b)
	case first == 0xdc || first == 0xde:
		length := int(number(2))
		return decodeCollection(first == 0xde, length, b)
	case first < 0xc0:
		return decodeText(int(first&0x1f), b)
	case first == 0xd9 || first == 0xda:
		length := int(number(1 << (first - 0xd9)))
		return decodeText(length, b)
	case first <= 0xc3:
		n.scalar = [...]string{"nil", "?", "false", "true"}[first-0xc0]
	case first == 0xcb:
		n.scalar = fmt.Sprintf("%vf", math.Float64frombits(number(8)))
	case first >= 0xcc && first <= 0xcf:
		n.scalar = fmt.Sprint(number(1 << (first - 0xcc)))
	case first >= 0xd0 && first <= 0xd3:
		width := 1 << (first - 0xd0)
		n.scalar = fmt.Sprint(int64(number(width)<<(64-8*width)) >> (64 - 8*width))
	case first == 0xd4:
		n.scalar = [...]string{"*", "INF"}[number(2)&1]
	default:
		return node{scalar: fmt.Sprintf("?%x%x", first, b)}, nil
	}
	return n, b
}

func decodeText(length int, b []byte) (node, []byte) {
	text := b[:length]
	switch {
	case length == 0 || text[0] > bins.ParticleGeo:
		return node{scalar: "$" + string(text)}, b[length:]
	case text[0] == bins.ParticleString:
		return node{scalar: fmt.Sprintf("%q", text[1:])}, b[length:]
	case text[0] == bins.ParticleHLL && length > 12:
		// The cached count is left out, since Arion does not cache it.
		return node{scalar: fmt.Sprintf("hll(%d,%d,%x)", text[2], text[3], text[12:])}, b[length:]
	}
	return node{scalar: fmt.Sprintf("x%x", text[1:])}, b[length:]
}

func decodeCollection(isMap bool, length int, b []byte) (node, []byte) {
	n, width := node{isMap: isMap}, 1
	if isMap {
		width = 2
	}
	if length > 0 && len(b) > 2 && b[0] == 0xc7 {
		n.order = b[2]
		length, b = length-1, b[2+int(b[1])+width:]
	}
	for i := 0; i < length*width && len(b) > 0; i++ {
		var child node
		child, b = decode(b)
		n.children = append(n.children, child)
	}
	return n, b
}

// String shows order flags as a number in front of the collection.
func (n node) String() string {
	if n.scalar != "" {
		return n.scalar
	}
	var items []string
	for i, child := range n.children {
		if n.isMap && i%2 == 1 {
			items[i/2] += ":" + child.String()
		} else {
			items = append(items, child.String())
		}
	}
	text := "[" + strings.Join(items, " ") + "]"
	if n.isMap {
		text = "{" + strings.Join(items, " ") + "}"
	}
	if n.order != 0 {
		return fmt.Sprint(n.order, "^", text)
	}
	return text
}

func parsed(b []byte) node {
	n, _ := decode(b)
	return n
}

func (v Value) node() node {
	if v.Particle == bins.ParticleFloat {
		return node{scalar: fmt.Sprintf("%vf", math.Float64frombits(binary.BigEndian.Uint64(v.Data)))}
	}
	return parsed(bins.Pack(v.Particle, v.Data))
}

func (a Answer) text() string {
	return fmt.Sprintf("code %d, result %v, stored %v", a.Code, a.Result.node(), a.Stored.node())
}

// request returns the filter if there is one, and otherwise the arguments of the operation.
func (c *Command) request() node {
	if c.Filter != nil {
		return parsed(c.Filter)
	}
	return parsed(c.Op.Value)
}

func (c *Command) uses(bin bins.Op) bool {
	return bin.Name == Bin || strings.Contains(c.request().String(), "$"+bin.Name+"]")
}

// String shows the command with the bins that it uses.
func (e *exchange) String() string {
	text := fmt.Sprintf("%s, operation %d: %v on", e.Kind, e.Op.Code, e.request())
	for _, bin := range e.Record {
		if e.uses(bin) {
			text += fmt.Sprintf(" %s=%v", bin.Name, Value{bin.Particle, bin.Value}.node())
		}
	}
	return text
}
