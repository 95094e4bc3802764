package object

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// changing is a Source whose every Fetch and Walk sees the next of some states, and then the last.
type changing struct {
	snapshot
	later []snapshot
	walks int
}

func (c *changing) advance() {
	if len(c.later) > 0 {
		c.snapshot, c.later = c.later[0], c.later[1:]
	}
}

func (c *changing) Fetch(List) error {
	c.advance()
	return nil
}

func (c *changing) Walk(from []byte, values bool, visit func([]byte, Record) bool) error {
	c.walks++
	c.advance()
	return c.snapshot.Walk(from, values, visit)
}

func stateOf(names ...string) (s snapshot) {
	for _, name := range names {
		s = append(s, named{name: []byte(name)})
	}
	return s
}

func TestASnapshotForNamedFieldsIsOfOneMoment(t *testing.T) {
	ops := AppendOp(AppendOp(AppendOp(nil, GetFields, 0, 0, []byte("b")), GetFields, 0, 0, []byte("c")), TypeOf, 0, 0)
	for name, c := range map[string]struct {
		states []snapshot
		want   snapshot
		walks  int
	}{
		"fields are found":          {[]snapshot{stateOf("a", "b", "c", "d")}, stateOf("b", "c"), 0},
		"another shows the type":    {[]snapshot{stateOf("a", "d")}, stateOf("a"), 1},
		"there is only a string":    {[]snapshot{stateOf("")}, stateOf(""), 1},
		"the hash appears":          {[]snapshot{nil, stateOf("a", "b", "c")}, stateOf("a", "b", "c"), 1},
		"the first field goes away": {[]snapshot{stateOf("a", "d"), stateOf("a", "d"), stateOf("d")}, stateOf("d"), 2},
	} {
		src := &changing{later: c.states}
		got, err := SnapshotFor(src, ops, Env{KeyLen: 1})
		require.NoError(t, err)
		require.Equal(t, c.want, got, name)
		require.Equal(t, c.walks, src.walks, name)
	}
}
