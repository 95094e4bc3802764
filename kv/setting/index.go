package setting

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/fieldindex"
)

// Index is a secondary index with its name.
type Index struct {
	Name string
	bins.Index
	// Fields takes the place of Index in a table of model records.
	Fields *fieldindex.Index
	// Source is the expression as the client sent it, if that was text. It is only shown.
	Source string
}

// ID identifies the definition.
func (x *Index) ID() uint64 {
	if x.Fields != nil {
		return x.Fields.ID()
	}
	return x.Index.ID()
}

// Same reports whether two indexes have one name and one definition.
func (x *Index) Same(other Index) bool { return x.Name == other.Name && x.ID() == other.ID() }

// maxIndexes must equal kv.MaxIndexes.
const maxIndexes = 256

// The words for types of values and parts of a bin.
var (
	indexTypes = map[string]byte{"numeric": bins.ParticleInteger, "string": bins.ParticleString, "blob": bins.ParticleBytes, "geo2dsphere": bins.ParticleGeo}
	indexParts = []string{bins.Whole: "default", bins.Elements: "list", bins.MapKeys: "mapkeys", bins.MapValues: "mapvalues", bins.Members: "set"}
)

// IndexText is the JSON form of an index, with its type and part given by name. A table's indexes
// are stored in one setting, as a list of these.
type IndexText struct {
	Name string `json:"name"`
	Set  string `json:"set,omitempty"`
	Bin  string `json:"bin"`
	Type string `json:"type"`
	Of   string `json:"of,omitempty"`

	Context    []byte `json:"context,omitempty"`
	Expression []byte `json:"exp,omitempty"`
	Revised    bool   `json:"revised,omitempty"` // see bins.Index
	Source     []byte `json:"source,omitempty"`
	// CorrectedExpression replaces Expression for an index with bins.Index.Corrected. Earlier releases would
	// ignore a flag, and build the index under their own rules. They reject an index without an expression.
	CorrectedExpression []byte `json:"corrected_exp,omitempty"`
}

// TypeName returns the name of the indexed value type, such as "numeric", or "" if there is none.
func (x *Index) TypeName() string {
	for name, t := range indexTypes {
		if t == x.Type {
			return name
		}
	}
	return ""
}

// PartName returns the name of the indexed part of the bin, such as "mapkeys".
func (x *Index) PartName() string { return indexParts[x.Of] }

// Parse makes an index of its words.
func (t IndexText) Parse() (Index, error) {
	of := slices.Index(indexParts, cmp.Or(t.Of, indexParts[bins.Whole]))
	if of < 0 || t.Name == "" {
		return Index{}, fmt.Errorf(
			"index %q of %q: an index needs a name, and its \"of\" must be default, list, mapkeys, mapvalues or set", t.Name,
			t.Of)
	}
	x := bins.Index{Set: t.Set, Bin: t.Bin, Type: indexTypes[t.Type], Of: bins.Part(of), Context: string(t.Context), Expression: string(t.Expression)}
	x.Revised = t.Revised
	if len(t.CorrectedExpression) > 0 {
		if x.Expression != "" {
			return Index{}, fmt.Errorf("index %q: exp cannot be combined with corrected_exp", t.Name)
		}
		x.Expression, x.Corrected = string(t.CorrectedExpression), true
	}
	if err := x.Check(); err != nil {
		return Index{}, fmt.Errorf("index %q: %w", t.Name, err)
	}
	return Index{Name: t.Name, Index: x, Source: string(t.Source)}, nil
}

// IndexesText writes the setting.
func IndexesText(all []Index) string {
	texts := make([]IndexText, len(all))
	for i := range all {
		x := &all[i]
		texts[i] = IndexText{
			Name: x.Name, Set: x.Set, Bin: x.Bin, Type: x.TypeName(), Of: x.PartName(),
			Context: []byte(x.Context), Expression: []byte(x.Expression), Revised: x.Revised, Source: []byte(x.Source),
		}
		if x.Corrected {
			texts[i].Expression, texts[i].CorrectedExpression = nil, texts[i].Expression
		}
	}
	b, _ := json.Marshal(texts) // plain texts always encode
	return string(b)
}

// indexes parses what IndexesText wrote. One invalid or duplicate entry rejects the whole list.
func indexes(text string) (all []Index, err error) {
	var texts []IndexText
	if err := json.Unmarshal([]byte(text), &texts); err != nil {
		return nil, errors.New("not a JSON list of indexes")
	}
	if len(texts) > maxIndexes {
		return nil, fmt.Errorf("more than %d indexes", maxIndexes)
	}
	for _, t := range texts {
		x, err := t.Parse()
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(all, func(o Index) bool { return o.Name == x.Name }) {
			return nil, fmt.Errorf("two indexes are called %q", x.Name)
		}
		all = append(all, x)
	}
	return all, nil
}

// IndexesInForce returns the indexes of the table's model.
func (v *Values) IndexesInForce() []Index {
	if v.Model == ModelBins {
		return v.Indexes
	}
	return v.RecordIndexes
}
