package transfer

import (
	"encoding/binary"
	"encoding/json"
	"strconv"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/key"
)

// jsonChange is a line about a change.
type jsonChange struct {
	Change   string     `json:"change"`
	HashKey  jsonBytes  `json:"hash_key"`
	SortKey  jsonBytes  `json:"sort_key"`
	Value    *jsonBytes `json:"value,omitempty"`
	OldValue *jsonBytes `json:"old_value,omitempty"`
	Set      string     `json:"set,omitempty"`
	UserKey  jsonBytes  `json:"user_key,omitempty"`
	Bins     []jsonBin  `json:"bins,omitempty"`
	Omitted  bool       `json:"omitted,omitempty"` // the value was too large to be sent
	Expires  time.Time  `json:"expires,omitzero"`
	Existed  bool       `json:"existed"`
	Departed bool       `json:"departed,omitempty"`
	Group    string     `json:"group"` // more digits than some readers of JSON keep
	Version  uint64     `json:"version"`
	Place    int        `json:"place"`
	Written  time.Time  `json:"written"`
	// Stamp is the shard's own time, if it is not Written; Origin the table that it was duplicated from.
	Stamp  time.Time `json:"stamp,omitzero"`
	Origin string    `json:"origin,omitempty"`
	// Transaction is the id of a transaction over several records, in hex.
	Transaction string `json:"transaction,omitempty"`
	// Ends says that an atomic step ends with this change.
	Ends bool `json:"ends"`
	// Slot is that of the record. A drop or a wipe is about those in Slots.
	Slot  *uint16    `json:"slot,omitempty"`
	Slots *key.Slots `json:"slots,omitempty"`
	Wipe  *jsonWipe  `json:"wipe,omitempty"`
}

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
func ChangeLine(c *client.Change) ([]byte, error) { return json.Marshal(changeOf(c)) }

// ChangeLineWithoutValue is ChangeLine with the member "omitted" in place of the value or the bins.
func ChangeLineWithoutValue(c *client.Change) ([]byte, error) {
	line := changeOf(c)
	line.Value, line.OldValue, line.Bins = nil, nil, nil
	line.Omitted = c.Kind == client.ChangePut || c.OldValue != nil
	return json.Marshal(line)
}

func changeOf(c *client.Change) jsonChange {
	line := jsonChange{Change: c.Kind.String(), HashKey: c.HashKey, SortKey: c.SortKey, Set: string(c.Set), UserKey: c.UserKey, Existed: c.Existed,
		Group: strconv.FormatUint(c.Group, 16), Version: c.Version, Place: c.Place, Written: c.Written.UTC(), Expires: c.Expires.UTC(), Ends: c.Ends}
	line.Departed = c.Departed
	if !c.Stamp.Equal(c.Written) {
		line.Stamp = c.Stamp.UTC()
	}
	if c.OldValue != nil {
		line.OldValue = (*jsonBytes)(&c.OldValue)
	}
	if c.Origin != 0 {
		line.Origin = strconv.FormatUint(c.Origin, 16)
	}
	if c.Transaction != 0 {
		line.Transaction = strconv.FormatUint(c.Transaction, 16)
	}
	if c.Slots.Valid() {
		line.Slots = &c.Slots
	} else if len(c.Key) >= key.SlotLen {
		slot := binary.BigEndian.Uint16(c.Key)
		line.Slot = &slot
	}
	switch {
	case c.Kind == client.ChangeWipe:
		line.Wipe = &jsonWipe{All: c.Wipe.All, SortKey: c.Wipe.SortKey, Prefix: c.Wipe.Prefix, Spare: c.Wipe.Spare, Before: c.Wipe.Before.UTC()}
	case c.Kind == client.ChangeDrop:
		line.Set = string(c.Key)
	case c.Kind == client.ChangePut && c.Bins == nil:
		line.Value = (*jsonBytes)(&c.Value)
	}
	for _, b := range c.Bins {
		line.Bins = append(line.Bins, jsonBin{b.Name, b.Type, b.Value})
	}
	return line
}
