package transfer

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/shell/warn"
)

// Maximum name lengths in Aerospike's protocol, in bytes. The import checks them itself, because the server's
// error would not say which limit was exceeded.
const (
	maxBinName = 15
	maxSetName = 63
)

// maxBinValues is the maximum total number of elements in a record's lists and maps. Each element needs
// dozens of bytes of memory during conversion.
const maxBinValues = 2_000_000

// BinLine is one line of the output of bins export. The digest identifies the record. The key is present only
// if the client that wrote the record sent it. An import needs either the key or the digest, and ignores the
// generation.
type BinLine struct {
	Set        string                     `json:"set,omitempty"`
	Key        json.RawMessage            `json:"key,omitempty"`
	Digest     string                     `json:"digest"`
	Generation uint16                     `json:"generation,omitempty"`
	Expires    time.Time                  `json:"expires,omitzero"`
	Bins       map[string]json.RawMessage `json:"bins"`
}

// BinLineOf converts a record to its JSON form. The record's key is encoded in the same way as a bin value,
// because the key's first byte is a type code (a particle type, in Aerospike's terms).
func BinLineOf(r *client.BinRecord) BinLine {
	line := BinLine{Set: r.Set, Digest: hex.EncodeToString(r.Digest), Generation: r.Generation, Expires: r.Expires.UTC(), Bins: map[string]json.RawMessage{}}
	if len(r.Key) > 0 {
		line.Key = bins.AppendJSON(nil, r.Key[0], r.Key[1:])
	}
	for _, b := range r.Bins {
		line.Bins[b.Name] = bins.AppendJSON(nil, b.Particle, b.Value)
	}
	return line
}

// binRecord converts a row to a record for a table with the bins model. A JSON row is read as a BinLine,
// unless flags name its columns. In any other row, each column becomes a bin.
func (m *mapper) binRecord(r *row) (record Record, err error) {
	b := &client.BinRecord{}
	if b.Set, err = m.setOf(r); err != nil {
		return record, err
	}
	if record.Expires, err = m.expiryOf(r); err != nil {
		return record, err
	}
	if r.json && countValues(r.text) > maxBinValues {
		return record, fmt.Errorf("it has more than the limit of %d values", maxBinValues)
	}
	if r.json && !m.named() {
		err = m.exportedBins(r, b)
	} else {
		err = m.columnBins(r, b)
	}
	if err == nil && len(b.Bins) == 0 {
		err = errors.New("it has no bins, and a record needs at least one")
	}
	record.Bins, b.Expires = b, record.Expires
	return record, err
}

func (m *mapper) setOf(r *row) (string, error) {
	take := r.take
	if m.SetColumn != "" {
		take = r.need
	}
	c, err := take(m.set)
	var set []byte
	if err == nil && !r.isNull(c) {
		set, err = r.bytes(c)
	}
	name := cmp.Or(m.Set, string(set))
	if len(name) > maxSetName {
		return "", fmt.Errorf("the name of its set is longer than %d bytes", maxSetName)
	}
	return name, err
}

// exportedBins reads a row in the BinLine format into b. If the digest does not match the set and key, the
// user is assumed to have edited the set or key, and the digest is recomputed.
func (m *mapper) exportedBins(r *row, b *client.BinRecord) (err error) {
	var all []byte
	for i := range r.cells {
		switch c := &r.cells[i]; c.folded {
		case "bins":
			all, c.used = c.text, true
		case "digest":
			text, _ := r.word(c) // an unreadable cell is treated as having no digest
			if b.Digest, err = hex.DecodeString(text); err != nil || text != "" && len(b.Digest) != aerospike.DigestLen {
				return errors.New("digest: it is not 40 hexadecimal digits")
			}
			c.used = true
		case "generation":
			c.used = true
		}
	}
	if len(all) == 0 || all[0] != '{' {
		if err := r.wrapped(m.key); err != nil {
			return err
		}
		return fmt.Errorf("it has no object called bins; its fields are %s, and --key_column imports other documents", r.names())
	}
	if b.Key, err = m.exportedKey(r); err != nil {
		return err
	}
	if err := m.checkUnused(r, "set, key, digest, generation, expires, ttl_seconds and bins"); err != nil {
		return err
	}
	switch digest := b.Digest; {
	case len(b.Key) > 0:
		if b.Digest = client.BinDigest(b.Set, b.Key); len(digest) > 0 && m.Set == "" && !bytes.Equal(digest, b.Digest) {
			m.warnings.add(r.line, remark("the digest does not match, so the record is stored under its set and key"))
		}
	case len(digest) == 0:
		return errors.New("it has neither a key nor a digest")
	case m.Set != "":
		return errors.New("it has no key, without which --set cannot move it: the set is part of the digest")
	}
	return eachMember(all, func(name string, text []byte) error {
		if text[0] == 'n' {
			m.warnings.add(r.line, nullField)
			return nil
		}
		particle, data, err := parseBin(text, false)
		if err == nil {
			m.warnOfRounding(r, name, text)
		}
		return addBin(b, name, particle, data, err)
	})
}

func (m *mapper) exportedKey(r *row) ([]byte, error) {
	c, err := r.take(m.key)
	switch {
	case err != nil || r.isNull(c):
		return nil, err
	case m.KeyType != "":
		return m.binKey(r, c)
	}
	particle, data, err := parseBin(c.text, false)
	if err != nil {
		return nil, fmt.Errorf("key: %w", err)
	}
	return append([]byte{particle}, data...), nil
}

// columnBins creates a bin from each cell that is not used for another purpose, such as the key. An empty CSV
// cell creates no bin, unless the file has another way to write NULL.
func (m *mapper) columnBins(r *row, b *client.BinRecord) error {
	key, err := r.need(m.key)
	if err != nil {
		return err
	}
	if b.Key, err = m.binKey(r, key); err != nil {
		return err
	}
	b.Digest = client.BinDigest(b.Set, b.Key)
	skipped := false
	for i := range r.cells {
		c := &r.cells[i]
		if !c.used && (c.null || m.skipsEmpty(r, c)) {
			skipped = true
			continue
		}
		if c.used || len(c.text) == 0 && !m.hasNulls() || m.skipsNull(r, c) {
			continue
		}
		var particle byte
		var data []byte
		switch {
		case c.binary:
			particle = bins.ParticleBytes
			data, err = decodeBase64(c.text)
		case r.json:
			if particle, data, err = parseBin(c.text, true); err == nil {
				m.warnOfRounding(r, c.name, c.text)
			}
		default:
			particle, data, err = m.typedCell(r, c)
			if errors.Is(err, errAllSkipped) {
				skipped = true
				continue
			}
		}
		if err := addBin(b, c.name, particle, data, err); err != nil {
			return err
		}
	}
	if skipped && len(b.Bins) == 0 {
		return errAllSkipped
	}
	return nil
}

// typedCell converts a CSV cell to a bin value of its column's type. It returns errAllSkipped for a missing number.
func (m *mapper) typedCell(r *row, c *cell) (particle byte, data []byte, err error) {
	t := m.typingOf(r, c)
	if t.surveyed != nil {
		t.surveyed.observe(m, r.line, c)
	}
	if t.kind == typeText {
		data, err = r.bytes(c)
		return bins.ParticleString, data, err
	}
	text := bytes.TrimSpace(c.text)
	if len(text) == 0 || isMissing(text) {
		return 0, nil, errAllSkipped
	}
	if infinity := infinityOf(text); infinity != "" {
		text = []byte(infinity)
	} else if text, err = m.appendNumber(nil, r, c, text); err != nil {
		return 0, nil, err
	}
	if t.kind == typeInteger {
		n, err := strconv.ParseInt(string(text), 10, 64)
		return bins.ParticleInteger, binary.BigEndian.AppendUint64(nil, uint64(n)), err
	}
	f, err := strconv.ParseFloat(string(text), 64)
	return bins.ParticleFloat, binary.BigEndian.AppendUint64(nil, math.Float64bits(f)), err
}

// warnOfRounding warns if a bin's JSON value contains a number that loses digits as a float.
func (m *mapper) warnOfRounding(r *row, bin string, value []byte) {
	if losesDigits(value) {
		m.warnings.add(r.line, warn.ValueChanged.Newf("a number in the bin %.60q has more digits than a float can "+
			"represent, and is rounded; write it as a string to keep all digits", bin))
	}
}

// binKey returns the key in cell c, prefixed with its type byte.
func (m *mapper) binKey(r *row, c *cell) ([]byte, error) {
	text, err := m.keyOf(r, c)
	switch {
	case err != nil:
		return nil, err
	case len(text) == 0:
		return nil, errors.New("it has no key")
	case c.binary && m.KeyType == "":
		return append([]byte{bins.ParticleBytes}, text...), nil
	case m.KeyType == "string" || m.KeyType == "" && (!r.json || jsontext.Value(c.text).Kind() != '0'):
		return append([]byte{bins.ParticleString}, text...), nil
	}
	n, err := strconv.ParseInt(string(text), 10, 64)
	if err != nil {
		return nil, fmt.Errorf("%s: %.60q is not a whole number of 64 bits; --key_type string takes it as text", c.name, text)
	}
	return binary.BigEndian.AppendUint64([]byte{bins.ParticleInteger}, uint64(n)), nil
}

// addBin adds a bin to record b. The err parameter is the result of parsing the bin's value. If err is not nil
// or the name is too long, addBin adds nothing and returns an error that includes the bin's name.
func addBin(b *client.BinRecord, name string, particle byte, data []byte, err error) error {
	if err := cmp.Or(err, checkBinName(name)); err != nil {
		return fmt.Errorf("bin %.60q: %w", name, err)
	}
	b.Bins = append(b.Bins, bins.Op{Code: bins.OpWrite, Particle: particle, Name: name, Value: data})
	return nil
}

func checkBinName(name string) error {
	if len(name) > maxBinName {
		return fmt.Errorf("the name is longer than the %d bytes that a bin's may have; rename it, or leave it out with --ignore_columns", maxBinName)
	}
	return nil
}

// parseBin converts a JSON value to a bin's type and data. By default, bins.ParseJSON interprets certain member
// names, such as "geo" and "list", as type tags. If the "plain" parameter is true, no member name is a tag, and
// every object becomes a map.
func parseBin(text []byte, plain bool) (particle byte, data []byte, err error) {
	// allow a factor of 2, because base64 and digits are larger than the decoded data
	if leastDecoded(text) > 2*maxCell {
		return 0, nil, errCellSize
	}
	if text[0] == '"' {
		data, err = decodeJSON(text, false)
		return bins.ParticleString, data, err
	}
	if text[0] != '[' && text[0] != '{' {
		return bins.ParseJSON(text)
	}
	// catches errors that encoding/json would ignore
	if _, err := jsontext.NewDecoder(bytes.NewBuffer(text)).ReadValue(); err != nil {
		return 0, nil, plainJSONError(err)
	}
	if plain && bytes.IndexByte(text, '{') >= 0 {
		d := json.NewDecoder(bytes.NewReader(text))
		d.UseNumber()
		var v any
		if err := d.Decode(&v); err != nil {
			return 0, nil, err
		}
		if text, err = json.Marshal(asPairs(v)); err != nil {
			return 0, nil, err
		}
	}
	return bins.ParseJSON(text)
}

// asPairs rewrites every JSON object in v to the form {"map": [[key, value], ...]}, so that bins.ParseJSON does
// not mistake a member name for a type tag.
func asPairs(v any) any {
	switch v := v.(type) {
	case []any:
		for i := range v {
			v[i] = asPairs(v[i])
		}
	case map[string]any:
		pairs := make([][2]any, 0, len(v))
		for _, name := range slices.Sorted(maps.Keys(v)) {
			pairs = append(pairs, [2]any{name, asPairs(v[name])})
		}
		return map[string]any{"map": pairs}
	}
	return v
}
