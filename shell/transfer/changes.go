package transfer

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"strconv"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/key"
)

// jsonWipe says which records are gone: all, or those with a sort key, or one that begins so.
type jsonWipe struct {
	All     bool      `json:"all,omitempty"`
	SortKey jsonBytes `json:"sort_key,omitempty"`
	Prefix  jsonBytes `json:"prefix,omitempty"`
	Spare   jsonBytes `json:"spare,omitempty"`
	Before  time.Time `json:"before,omitzero"`
}

// jsonBin is a named value of a table for Aerospike's clients, with the type that their protocol has.
type jsonBin struct {
	Name  string    `json:"name"`
	Type  byte      `json:"type"`
	Value jsonBytes `json:"value"`
}

// ChangeLine encodes a change as one line of JSON, without a newline; see docs/reference/changes.md. Times
// are in UTC. Only a put without bins has the member "value", and has it even if it is empty.
func ChangeLine(c *client.Change) ([]byte, error) { return changeLine(c, true) }

// ChangeLineWithoutValue is ChangeLine with the member "omitted" in place of the value or the bins.
func ChangeLineWithoutValue(c *client.Change) ([]byte, error) { return changeLine(c, false) }

// usualChangeBytes is room for a line's members other than its keys and values.
const usualChangeBytes = 256

func changeLine(c *client.Change, withValue bool) ([]byte, error) {
	size := usualChangeBytes + (len(c.Key)+len(c.Value)+len(c.OldValue))*5/4
	l := jsonLine{b: make([]byte, 0, size)}
	l.b = append(append(append(l.b, `{"change":"`...), c.Kind.String()...), '"')
	l.bytes("hash_key", c.HashKey)
	l.bytes("sort_key", c.SortKey)
	l.record(c, withValue)
	l.position(c)
	l.scope(c)
	return append(l.b, '}'), l.err
}

// A jsonLine appends further members to a JSON object. Only rare members use reflection, which would take most of the
// time of a feed's first copy.
type jsonLine struct {
	b   []byte
	err error
}

// record appends what a change says about its record.
func (l *jsonLine) record(c *client.Change, withValue bool) {
	if withValue && c.Kind == client.ChangePut && c.Bins == nil {
		l.bytes("value", c.Value)
	}
	if withValue && c.OldValue != nil {
		l.bytes("old_value", c.OldValue)
	}
	set := c.Set
	if c.Kind == client.ChangeDrop {
		set = c.Key
	}
	if len(set) > 0 {
		l.marshal("set", string(set))
	}
	if len(c.UserKey) > 0 {
		l.bytes("user_key", c.UserKey)
	}
	if withValue && len(c.Bins) > 0 {
		bins := make([]jsonBin, len(c.Bins))
		for i, b := range c.Bins {
			bins[i] = jsonBin{b.Name, b.Type, b.Value}
		}
		l.marshal("bins", bins)
	}
	if !withValue && (c.Kind == client.ChangePut || c.OldValue != nil) {
		l.boolean("omitted", true)
	}
	if !c.Expires.IsZero() {
		l.time("expires", c.Expires)
	}
	l.boolean("existed", c.Existed)
	if c.Departed {
		l.boolean("departed", true)
	}
}

// position appends where and when a change was made.
func (l *jsonLine) position(c *client.Change) {
	l.hex("group", c.Group)
	l.b = strconv.AppendUint(l.named("version"), c.Version, 10)
	l.b = strconv.AppendInt(l.named("place"), int64(c.Place), 10)
	l.time("written", c.Written)
	if !c.Stamp.IsZero() && !c.Stamp.Equal(c.Written) {
		l.time("stamp", c.Stamp)
	}
	if c.Origin != 0 {
		l.hex("origin", c.Origin)
	}
	if c.Transaction != 0 {
		l.hex("transaction", c.Transaction)
	}
	l.boolean("ends", c.Ends)
}

// scope appends the slot of a record, or the slots and records that a drop or a wipe covers.
func (l *jsonLine) scope(c *client.Change) {
	if c.Slots.Valid() {
		l.marshal("slots", c.Slots)
	} else if len(c.Key) >= key.SlotLen {
		l.b = strconv.AppendUint(l.named("slot"), uint64(binary.BigEndian.Uint16(c.Key)), 10)
	}
	if w := &c.Wipe; c.Kind == client.ChangeWipe {
		l.marshal("wipe", jsonWipe{All: w.All, SortKey: w.SortKey, Prefix: w.Prefix, Spare: w.Spare, Before: w.Before.UTC()})
	}
}

// named returns the line with the start of a member, to which the caller appends the value.
func (l *jsonLine) named(name string) []byte {
	return append(append(append(l.b, `,"`...), name...), `":`...)
}

func (l *jsonLine) bytes(name string, b []byte) { l.b = appendJSONBytes(l.named(name), b) }
func (l *jsonLine) boolean(name string, b bool) { l.b = strconv.AppendBool(l.named(name), b) }

// hex appends a string, because the number has more digits than some readers of JSON keep.
func (l *jsonLine) hex(name string, n uint64) {
	l.b = append(strconv.AppendUint(append(l.named(name), '"'), n, 16), '"')
}

func (l *jsonLine) time(name string, t time.Time) {
	b, err := t.UTC().AppendText(append(l.named(name), '"'))
	b = append(b, '"')
	l.b, l.err = b, cmp.Or(l.err, err)
}

func (l *jsonLine) marshal(name string, value any) {
	b, err := json.Marshal(value)
	l.b, l.err = append(l.named(name), b...), cmp.Or(l.err, err)
}
