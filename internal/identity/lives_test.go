package identity

import (
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestKnows(t *testing.T) {
	for _, tc := range []struct {
		name  string
		lives Lives
		end   uint64 // of the raft log
		heard Position
		want  bool
	}{
		{"nobody has heard of the node", Lives{{1, 0}}, 10, Position{}, true},
		{"the present life, behind what was heard", Lives{{1, 0}}, 10, Position{1, 10}, true},
		{"a restart", Lives{{1, 0}, {2, 30}}, 30, Position{1, 30}, true},
		{"a restart after a crash behind the last report", Lives{{1, 0}, {2, 35}}, 35, Position{1, 30}, true},
		{"starts that the metas did not hear of", Lives{{1, 0}, {2, 30}, {3, 30}, {4, 50}}, 50, Position{1, 30}, true},
		{"a copy of before the last start", Lives{{1, 0}, {3, 30}}, 30, Position{2, 30}, false},
		{"a copy of before the last start, started twice", Lives{{1, 0}, {3, 30}, {4, 40}}, 40, Position{2, 30}, false},
		{"a copy made while the server ran", Lives{{1, 0}, {2, 20}}, 20, Position{1, 30}, false},
		{"the same, which has written since", Lives{{1, 0}, {2, 20}}, 99, Position{1, 30}, false},
		{"a copy made while the server ran and wrote nothing more", Lives{{1, 0}, {2, 30}}, 30, Position{1, 30}, true},
		{"a machine restored with its memory", Lives{{1, 0}}, 20, Position{1, 30}, false},
		{"a raft log that was lost", Lives{{1, 0}, {2, 8}}, 8, Position{1, 30}, false},
		{"a directory without lives", nil, 30, Position{1, 30}, false},
	} {
		t.Run(tc.name, func(t *testing.T) { require.Equal(t, tc.want, tc.lives.Knows(tc.heard, tc.end)) })
	}
}

func TestLivesAreForgotten(t *testing.T) {
	var l Lives
	for n := int64(1); n <= 3*maxLives; n++ {
		l = l.begin(Life{Number: n}, n-1)
	}
	require.Len(t, l, maxLives)

	// While the metas are away, what they know last outlasts any number of starts.
	heard := l[len(l)-1].Number
	for n := int64(1000); n < 1000+2*maxLives; n++ {
		l = l.begin(Life{Number: n}, heard)
	}
	require.True(t, l.Knows(Position{Life: heard}, 0))
	require.True(t, l.Knows(Position{Life: 1000}, 0), "its acceptance may have got lost")

	l = append(l, make(Lives, maxUnheard-len(l)-10)...)
	for n := int64(2000); n < 2020; n++ {
		l = l.begin(Life{Number: n}, heard)
	}
	require.Len(t, l, maxUnheard)
	require.True(t, l.Knows(Position{Life: heard}, 0))
}

func TestLifeAsText(t *testing.T) {
	text, err := Life{Number: 255, Log: 12}.MarshalText()
	require.NoError(t, err)
	require.Equal(t, "00000000000000ff:12", string(text))
	var l Life
	require.NoError(t, l.UnmarshalText(text))
	require.Equal(t, Life{Number: 255, Log: 12}, l)
	for _, bad := range []string{"", "ff", "ff:", "0:1", "-1:1", "x:1", "ff:-1"} {
		require.Error(t, l.UnmarshalText([]byte(bad)), bad)
	}
}

func TestBegin(t *testing.T) {
	dir := t.TempDir()
	id, err := Open(dir, RoleReplica, "c")
	require.NoError(t, err)
	first, err := id.Begin(dir, 8)
	require.NoError(t, err)
	require.NoError(t, first.Accepted(dir))

	id, err = Open(dir, RoleReplica, "c")
	require.NoError(t, err)
	require.Greater(t, id.Boot, first.Boot)
	second, err := id.Begin(dir, 20)
	require.NoError(t, err)
	require.NotEqual(t, first.Life(), second.Life())
	require.EqualValues(t, first.Life(), second.Heard)
	require.True(t, second.Lives.Knows(Position{first.Life(), 20}, 20))
	require.False(t, second.Lives.Knows(Position{first.Life(), 21}, 99))
}

// Directories are written, restarted and copied at random. The model keeps each one's whole history:
// a directory knows a place exactly if its own history passes through it.
func TestCopiesKnowOnlyTheirOwnPast(t *testing.T) {
	type directory struct {
		lives Lives
		log   uint64
		past  map[Position]bool
	}
	r, dirs := rand.New(rand.NewPCG(1, 0)), []*directory{{lives: Lives{{Number: 1}}, past: map[Position]bool{}}}
	var places []Position
	for step := range int64(300) {
		d := dirs[r.IntN(len(dirs))]
		switch r.IntN(10) {
		case 0:
			d = &directory{d.lives, d.log, maps.Clone(d.past)}
			dirs = append(dirs, d)
			fallthrough
		case 1:
			d.lives = d.lives.begin(Life{Number: 2 + step, Log: d.log}, 0)
		default:
			d.log++
		}
		here := Position{d.lives[len(d.lives)-1].Number, d.log}
		places, d.past[here] = append(places, here), true
	}
	for _, d := range dirs {
		for _, p := range places {
			require.Equal(t, d.past[p], d.lives.Knows(p, d.log), "%v at %d, asked for %v", d.lives, d.log, p)
		}
	}
}
