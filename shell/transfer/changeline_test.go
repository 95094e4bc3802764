package transfer

import (
	"encoding/binary"
	"encoding/json"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/oddtext"
	"github.com/arionkv/arion/test/seed"
)

func TestChangeLinesEqualThoseOfPackageJSON(t *testing.T) {
	r := seed.Rand(t)
	for range 2000 {
		c := randomChange(r)
		plain := changeOf(&c)
		for _, encode := range []func(*client.Change) ([]byte, error){ChangeLine, ChangeLineWithoutValue} {
			want, err := json.Marshal(plain)
			require.NoError(t, err)
			got, err := encode(&c)
			require.NoError(t, err)
			require.Equal(t, string(want), string(got))
			plain.Value, plain.OldValue = nil, nil
			plain.Bins = nil
			plain.Omitted = c.Kind == client.ChangePut || c.OldValue != nil
		}
	}
}

// sometimes returns v or the zero value.
func sometimes[T any](r *rand.Rand, v T) T { return []T{v, *new(T)}[r.IntN(2)] }

func randomChange(r *rand.Rand) client.Change {
	data := func() []byte { return sometimes(r, oddtext.Bytes(r)) }
	at := func() time.Time { return sometimes(r, time.UnixMilli(r.Int64N(1<<42)).In(time.FixedZone("", 3600))) }
	kinds := []client.ChangeKind{client.ChangePut, client.ChangeDelete, client.ChangeDrop, client.ChangeWipe}
	return client.Change{
		Kind: kinds[r.IntN(len(kinds))], Key: data(), HashKey: data(), SortKey: data(), Value: data(), OldValue: data(),
		Set: data(), UserKey: data(), Bins: sometimes(r, []client.Bin{{Name: oddtext.Text(r), Type: 3, Value: data()}}),
		Existed: sometimes(r, true), Departed: sometimes(r, true), Ends: sometimes(r, true),
		Group: r.Uint64(), Version: r.Uint64(), Place: r.IntN(9), Written: at(), Stamp: at(), Expires: at(),
		Origin: sometimes(r, r.Uint64()), Transaction: sometimes(r, r.Uint64()), Slots: sometimes(r, key.AllSlots),
		Wipe: client.Wipe{All: sometimes(r, true), SortKey: data(), Prefix: data(), Spare: data(), Before: at()},
	}
}

// jsonChange gives the line of a change by reflection.
type jsonChange struct {
	Change      string     `json:"change"`
	HashKey     jsonBytes  `json:"hash_key"`
	SortKey     jsonBytes  `json:"sort_key"`
	Value       *jsonBytes `json:"value,omitempty"`
	OldValue    *jsonBytes `json:"old_value,omitempty"`
	Set         string     `json:"set,omitempty"`
	UserKey     jsonBytes  `json:"user_key,omitempty"`
	Bins        []jsonBin  `json:"bins,omitempty"`
	Omitted     bool       `json:"omitted,omitempty"`
	Expires     time.Time  `json:"expires,omitzero"`
	Existed     bool       `json:"existed"`
	Departed    bool       `json:"departed,omitempty"`
	Group       string     `json:"group"`
	Version     uint64     `json:"version"`
	Place       int        `json:"place"`
	Written     time.Time  `json:"written"`
	Stamp       time.Time  `json:"stamp,omitzero"`
	Origin      string     `json:"origin,omitempty"`
	Transaction string     `json:"transaction,omitempty"`
	Ends        bool       `json:"ends"`
	Slot        *uint16    `json:"slot,omitempty"`
	Slots       *key.Slots `json:"slots,omitempty"`
	Wipe        *jsonWipe  `json:"wipe,omitempty"`
}

func changeOf(c *client.Change) jsonChange {
	line := jsonChange{
		Change: c.Kind.String(), HashKey: c.HashKey, SortKey: c.SortKey, Set: string(c.Set),
		UserKey: c.UserKey, Existed: c.Existed, Group: strconv.FormatUint(c.Group, 16), Version: c.Version,
		Place: c.Place, Written: c.Written.UTC(), Expires: c.Expires.UTC(), Ends: c.Ends,
	}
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
		line.Wipe = &jsonWipe{
			All: c.Wipe.All, SortKey: c.Wipe.SortKey, Prefix: c.Wipe.Prefix, Spare: c.Wipe.Spare,
			Before: c.Wipe.Before.UTC(),
		}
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
