package typed_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/typed"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

func withRawTable(t *testing.T, test func(*testing.T, *client.Table)) {
	withTable(t, func(t *testing.T, _ *fakekv.Cluster, numbers *typed.Table[float64]) { test(t, numbers.Raw()) })
}

// updated stores a document, and returns it after an update, which must do the same within a transaction.
func updated[V any](t *testing.T, raw *client.Table, codec typed.Codec[V], stored string, f func(*V)) (string, error) {
	t.Helper()
	ctx, table := t.Context(), typed.New(raw, codec)
	change := func(v V, _ bool) (V, error) {
		f(&v)
		return v, nil
	}
	for _, key := range []string{"alone", "tx"} {
		require.NoError(t, raw.Set(ctx, []byte(key), nil, []byte(stored)))
	}
	_, err := table.Update(ctx, "alone", "", change)
	txErr := table.Transact(ctx, func(tx typed.Tx[V]) error {
		_, err := tx.Update(ctx, "tx", "", change)
		return err
	})
	require.Equal(t, err == nil, txErr == nil, "%v, %v", err, txErr)
	alone, getErr := raw.Get(ctx, []byte("alone"), nil)
	require.NoError(t, getErr)
	inTx, getErr := raw.Get(ctx, []byte("tx"), nil)
	require.NoError(t, getErr)
	require.Equal(t, string(alone), string(inTx))
	return string(alone), err
}

func requireUpdate[V any](t *testing.T, raw *client.Table, stored string, f func(*V), want string) {
	t.Helper()
	got, err := updated(t, raw, typed.JSON[V](), stored, f)
	require.NoError(t, err, stored)
	require.Equal(t, want, got)
}

func requireRefusal[V any](t *testing.T, raw *client.Table, stored string, f func(*V)) {
	t.Helper()
	got, err := updated(t, raw, typed.JSON[V](), stored, f)
	require.ErrorIs(t, err, typed.ErrCodec, got)
	require.ErrorContains(t, err, "UpdateFields")
	require.Equal(t, stored, got)
}

type (
	device struct {
		Name  string   `json:"name,omitempty"`
		N     int      `json:"n"`
		Place *place   `json:"place,omitempty"`
		Extra any      `json:"extra,omitempty"`
		Tags  []string `json:"tags,omitempty"`
		Pair  [2]int   `json:"pair,omitzero"`
	}
	place struct {
		City string `json:"city"`
	}
)

func TestUpdateChangesOnlyWhatItsFunctionChanged(t *testing.T) {
	withRawTable(t, func(t *testing.T, raw *client.Table) {
		count := func(d *device) { d.N++ }
		for stored, want := range map[string]string{
			`{"name":"a","n":1,"site":"oslo"}`:             `{"name":"a","n":2,"site":"oslo"}`,
			`{"site": {"a": 1.50}, "n": 1}`:                `{"site":{"a": 1.50},"n":2}`,
			`{"extra":[9007199254740993,1e2],"n":1}`:       `{"extra":[9007199254740993,1e2],"n":2}`,
			`{"name":"","tags":[],"place":null}`:           `{"name":"","tags":[],"place":null,"n":1}`,
			`{"N":1,"NAME":"a"}`:                           `{"N":2,"NAME":"a"}`,
			`{"n":5,"n":1}`:                                `{"n":2,"n":2}`,
			`{"\u006e":1,"name":"<\ud800>","\ud800":true}`: `{"\u006e":2,"name":"<\ud800>","\ud800":true}`,
			`null`: `{"n":1}`,
		} {
			requireUpdate(t, raw, stored, count, want)
		}
		requireUpdate(t, raw, `{"site":"oslo"}`, func(d *device) { d.Name = "a" }, `{"site":"oslo","name":"a"}`)
		requireUpdate(t, raw, `{"Name":"a","x":1}`, func(d *device) { d.Name = "" }, `{"x":1}`)
		requireUpdate(t, raw, `{"n":1,"x":1}`, func(d *device) { d.N = 0 }, `{"n":0,"x":1}`)
		requireUpdate(t, raw, `{"pair":[1,2,3]}`, func(d *device) { d.Pair[0] = 7 }, `{"pair":[7,2,3]}`)
		const nested = `{"place":{"zip":"01067","city":"a"},"x":1}`
		requireUpdate(t, raw, nested, func(d *device) { d.Place.City = "b" }, `{"place":{"zip":"01067","city":"b"},"x":1}`)
		requireUpdate(t, raw, nested, func(d *device) { d.Place = nil }, `{"x":1}`)

		requireUpdate(t, raw, `{"id":9007199254740993,"n":1,"N":1,"old":1}`, func(m *map[string]any) {
			(*m)["n"], (*m)["ID"] = 2, "x"
			delete(*m, "old")
		}, `{"id":9007199254740993,"n":2,"N":1,"ID":"x"}`)
		requireUpdate(t, raw, `{"raw": {"a":1,"b":2}}`, func(m *map[string]json.RawMessage) {
			(*m)["raw"] = []byte(`{"b":2,"a":3}`)
		}, `{"raw":{"a":3,"b":2}}`)
	})
}

func TestUpdateStoresTextExactlyAsItsFunctionReturnsIt(t *testing.T) {
	withRawTable(t, func(t *testing.T, raw *client.Table) {
		got, err := updated(t, raw, typed.String(), `{"a":1,"b":2}`, func(s *string) { *s = `{ "b":2 }` })
		require.NoError(t, err)
		require.Equal(t, `{ "b":2 }`, got)
		got, err = updated(t, raw, typed.Bytes(), `[1, 2]`, func(b *[]byte) { (*b)[1] = '7' })
		require.NoError(t, err)
		require.Equal(t, `[7, 2]`, got)
	})
}

// renamed reads the former name of its member too, and derives an absent member.
type renamed struct {
	Name  string `json:"name,omitempty"`
	Title string `json:"title"`
}

func (r *renamed) UnmarshalJSON(data []byte) error {
	var all struct{ Name, Nick, Title string }
	err := json.Unmarshal(data, &all)
	r.Name, r.Title = all.Name+all.Nick, all.Title
	if r.Title == "" {
		r.Title = r.Name
	}
	return err
}

func TestUpdatedValueReadsBackAsItsFunctionReturnedIt(t *testing.T) {
	withRawTable(t, func(t *testing.T, raw *client.Table) {
		requireUpdate(t, raw, `{"name":"a","x":1}`, func(r *renamed) { r.Name = "b" }, `{"name":"b","x":1,"title":"a"}`)
		requireRefusal(t, raw, `{"nick":"a","title":"t"}`, func(r *renamed) { r.Name = "" })
	})
}

func TestUnknownMembersStayWithTheirElements(t *testing.T) {
	type item struct {
		ID  string `json:"id"`
		Qty int    `json:"qty"`
	}
	type amount struct {
		Qty int `json:"qty"`
	}
	const a, b, c = `{"id":"a","qty":1,"x":"A"}`, `{"id":"b","qty":2,"x":"B"}`, `{"id":"c","qty":3,"x":"C"}`
	const b9, d = `{"id":"b","qty":9,"x":"B"}`, `{"id":"d","qty":4}`
	list := func(elements ...string) string { return "[" + strings.Join(elements, ",") + "]" }
	withRawTable(t, func(t *testing.T, raw *client.Table) {
		for want, f := range map[string]func([]item) []item{
			list(a, b9, c):                           func(l []item) []item { return []item{l[0], {"b", 9}, l[2]} },
			list(a, b9, c, d):                        func(l []item) []item { return []item{l[0], {"b", 9}, l[2], {"d", 4}} },
			list(b9, c, a):                           func(l []item) []item { return []item{{"b", 9}, l[2], l[0]} },
			list(b9):                                 func([]item) []item { return []item{{"b", 9}} },
			list(a, c):                               func(l []item) []item { return slices.Delete(l, 1, 2) },
			list(d, a, b, c):                         func(l []item) []item { return slices.Insert(l, 0, item{"d", 4}) },
			list(b, c, d):                            func(l []item) []item { return append(l[1:], item{"d", 4}) },
			list():                                   func(l []item) []item { return l[:0] },
			list(a, `{"id":"z","qty":2,"x":"B"}`, c): func(l []item) []item { return []item{l[0], {"z", 2}, l[2]} },
		} {
			requireUpdate(t, raw, list(a, b, c), func(l *[]item) { *l = f(*l) }, want)
		}
		requireUpdate(t, raw, `[9007199254740993, 1]`, func(l *[]float64) { slices.Reverse(*l) }, `[1,9007199254740993]`)

		replace := func(l *[]item) { (*l)[1] = item{"d", 4} }
		requireRefusal(t, raw, list(a, b), replace)
		requireUpdate(t, raw, `[ {"id":"a","qty":1}, {"id":"b"} ]`, replace, `[{"id":"a","qty":1},`+d+`]`)
		requireRefusal(t, raw, list(a, b), func(l *[]item) { *l = []item{{"z", 2}, (*l)[0]} })
		requireRefusal(t, raw, list(a, b), func(l *[]amount) { *l = []amount{{2}, {3}} })
		requireRefusal(t, raw, list(b, `{"qty":2,"x":"Z"}`), func(l *[]amount) { *l = (*l)[1:] })
		requireRefusal(t, raw, `[9007199254740993,9007199254740992]`, func(l *[]float64) { *l = (*l)[1:] })
	})
}

// generatedCodec encodes a type that exists only at run time. The values are pointers to it.
type generatedCodec struct{ of reflect.Type }

func (generatedCodec) Marshal(v any) ([]byte, error) { return json.Marshal(v) }

func (c generatedCodec) Unmarshal(data []byte) (any, error) {
	v := reflect.New(c.of).Interface()
	return v, json.Unmarshal(data, v)
}

// A shape is a generated Go type for JSON objects. It knows only some of their members.
type shape struct {
	of     reflect.Type
	fields []*shape // the shape of each field, or of its elements; nil for a number
}

// randomShape returns a struct. Its first field is a unique string, and field i has the name fi.
func randomShape(r *rand.Rand, depth int) *shape {
	s := &shape{fields: []*shape{nil}}
	fields := []reflect.StructField{{Name: "F0", Type: reflect.TypeFor[string](), Tag: `json:"f0"`}}
	for i := range 1 + r.IntN(3) {
		var inner *shape
		of := []reflect.Type{reflect.TypeFor[float64](), reflect.TypeFor[any]()}[r.IntN(2)]
		if depth > 0 && r.IntN(2) == 0 {
			inner = randomShape(r, depth-1)
			of = []reflect.Type{inner.of, reflect.PointerTo(inner.of), reflect.SliceOf(inner.of)}[r.IntN(3)]
		}
		tag := reflect.StructTag(fmt.Sprintf(`json:"f%d,omitzero"`, i+1))
		fields = append(fields, reflect.StructField{Name: fmt.Sprint("F", i+1), Type: of, Tag: tag})
		s.fields = append(s.fields, inner)
	}
	s.of = reflect.StructOf(fields)
	return s
}

func randomNumber(r *rand.Rand) json.Number {
	forms := []string{"1%017d", "%d.50", "0.%d123456789123456789", "%dE2"}
	return json.Number(fmt.Sprintf(forms[r.IntN(len(forms))], 1+r.IntN(1000)))
}

// document returns an object that fits s. It may have unknown members, and lack known ones.
func (s *shape) document(r *rand.Rand) map[string]any {
	doc := map[string]any{"f0": fmt.Sprint(r.Uint64())}
	for i := range r.IntN(3) {
		doc[fmt.Sprint("unknown", i)] = []any{randomNumber(r), nil, map[string]any{"n": randomNumber(r)}}[r.IntN(3)]
	}
	for i := 1; i < len(s.fields); i++ {
		name := fmt.Sprint("f", i)
		switch {
		case s.fields[i] == nil:
			if r.IntN(4) > 0 {
				doc[name] = randomNumber(r)
			}
		case s.of.Field(i).Type.Kind() == reflect.Slice:
			doc[name] = []any{s.fields[i].document(r), s.fields[i].document(r), s.fields[i].document(r)}
		default:
			doc[name] = s.fields[i].document(r)
		}
	}
	return doc
}

// change makes the same random changes to the struct v and to the document from which v was decoded.
func (s *shape) change(r *rand.Rand, v reflect.Value, doc map[string]any) {
	for i := 1; i < len(s.fields); i++ {
		name, field := fmt.Sprint("f", i), v.Field(i)
		switch action := r.IntN(6); {
		case action < 2:
		case action == 2:
			field.SetZero()
			delete(doc, name)
		case s.fields[i] == nil:
			n := -1 - r.IntN(100)
			field.Set(reflect.ValueOf(float64(n)))
			doc[name] = json.Number(fmt.Sprint(n))
		case field.Kind() == reflect.Slice:
			doc[name] = s.fields[i].changeElements(r, field, doc[name].([]any))
		default:
			s.fields[i].change(r, reflect.Indirect(field), doc[name].(map[string]any))
		}
	}
}

// changeElements changes, reorders and removes elements.
func (s *shape) changeElements(r *rand.Rand, list reflect.Value, docs []any) (kept []any) {
	next := reflect.MakeSlice(list.Type(), 0, 0)
	for _, i := range r.Perm(len(docs))[:1+r.IntN(len(docs))] {
		s.change(r, list.Index(i), docs[i].(map[string]any))
		next, kept = reflect.Append(next, list.Index(i)), append(kept, docs[i])
	}
	list.Set(next)
	return kept
}

func exactly(t *testing.T, text string) (doc map[string]any) {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	require.NoError(t, d.Decode(&doc))
	return doc
}

func TestUpdatesOfGeneratedDocumentsAndTypes(t *testing.T) {
	skip.IfShort(t)
	r := seed.Rand(t)
	withRawTable(t, func(t *testing.T, raw *client.Table) {
		for range 200 {
			s, changes := randomShape(r, 2), r.Uint64()
			stored, err := json.MarshalIndent(s.document(r), "", strings.Repeat(" ", r.IntN(2)))
			require.NoError(t, err)
			var want map[string]any
			got, err := updated(t, raw, generatedCodec{s.of}, string(stored), func(v *any) {
				want = exactly(t, string(stored))
				s.change(rand.New(rand.NewPCG(changes, 0)), reflect.ValueOf(*v).Elem(), want)
			})
			require.NoError(t, err, "%s as %v", stored, s.of)
			require.Equal(t, want, exactly(t, got), "%s as %v", stored, s.of)

			names := slices.Sorted(maps.Keys(want))
			removed := names[r.IntN(len(names))]
			got, err = updated(t, raw, typed.JSON[map[string]any](), got, func(m *map[string]any) {
				delete(*m, removed)
				(*m)["added"] = true
			})
			delete(want, removed)
			want["added"] = true
			require.NoError(t, err)
			require.Equal(t, want, exactly(t, got))
		}
	})
}
