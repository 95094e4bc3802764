package udf

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func returned(t *testing.T, r *Record, body string) Value {
	t.Helper()
	out, err := callOf(body).Apply(r)
	require.NoError(t, err, body)
	return out.Result
}

func jsonOf(t *testing.T, v any) Value {
	b, err := json.Marshal(v)
	require.NoError(t, err)
	return value(t, string(b))
}

func TestListsAgainstModel(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 100 {
		script, model := "local l = list()", []any{}
		grow := func(n int) { model = append(model, make([]any, max(n-len(model), 0))...) }
		for v := range 10 {
			i, step := 1+random.IntN(len(model)+2), ""
			switch within := min(i, len(model)); random.IntN(8) {
			case 0:
				step, model = "list.append(l, v)", append(model, v)
			case 1, 2:
				grow(i - 1)
				step, model = "list.insert(l, i, v)", slices.Insert(model, i-1, any(v))
			case 3:
				grow(i)
				step, model[i-1] = "l[i] = v", v
			case 4:
				step, model = "list.remove(l, i)", slices.Delete(model, min(i-1, within), within)
			case 5:
				step, model = "list.trim(l, i)", model[:min(i-1, within)]
			case 6:
				step, model = "list.concat(l, l)", append(model, model...)
			case 7:
				step, model = "l = list.merge(list.drop(l, i), list.take(l, i))", append(model[within:], model[:within]...)
			}
			script += fmt.Sprintf("\ni, v = %d, %d %s", i, v, step)
		}
		require.Equal(t, jsonOf(t, model).String(), returned(t, &Record{}, script+" return l").String(), script)
	}
}

// MessagePack changes its form at these sizes.
func TestValuesSurviveAScript(t *testing.T) {
	all := []any{true, false, 1.5, -1e300, []any{nil, []any{}, map[string]any{"a": nil}}, int64(math.MinInt64), int64(math.MaxInt64)}
	for _, bits := range []int{5, 7, 8, 15, 16, 31, 32} {
		all = append(all, 1<<bits-1, 1<<bits, -1<<bits, -1<<bits-1)
	}
	for _, n := range []int{0, 15, 16, 30, 31, 254, 255, 65534, 65535} {
		m := map[string]int{}
		for i := range min(n, 20) {
			m[fmt.Sprint(i)] = i
		}
		all = append(all, strings.Repeat("x", n), make([]int, min(n, 300)), m)
	}
	for _, v := range append(all, all) {
		want := jsonOf(t, v)
		require.Equal(t, want, returned(t, &Record{Bins: []Bin{{"v", want}}}, "return r.v"))
	}
}

func TestIntegersInBytes(t *testing.T) {
	for _, n := range []int64{0, 127, 128, -1, math.MinInt16, math.MaxInt64} {
		for form, want := range map[string][]byte{
			"int16": binary.BigEndian.AppendUint16(nil, uint16(n)), "int32_le": binary.LittleEndian.AppendUint32(nil, uint32(n)),
			"int64_be": binary.BigEndian.AppendUint64(nil, uint64(n)), "var_int": binary.AppendUvarint(nil, uint64(n)),
		} {
			script := fmt.Sprintf("local b = bytes() bytes.set_%[1]s(b, 2, %[2]d) bytes.append_%[1]s(b, (bytes.get_%[1]s(b, 2))) return b", form, n)
			require.Equal(t, slices.Concat([]byte{0}, want, want), returned(t, &Record{}, script).Data, script)
		}
	}
}
