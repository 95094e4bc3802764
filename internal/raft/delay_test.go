package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

type fakeClock struct{ t time.Time }

func (c *fakeClock) now() time.Time        { return c.t }
func (c *fakeClock) sleep(d time.Duration) { c.t = c.t.Add(d) }

func TestDelays(t *testing.T) {
	c := &fakeClock{t: time.Now()}
	d := newDelays(c.now)
	save := func(took time.Duration) {
		d.begin()
		c.sleep(took)
		d.end()
	}
	require.Zero(t, d.worst())
	save(3 * time.Second)
	save(time.Second)
	require.Equal(t, 3*time.Second, d.worst(), "the longest counts")
	c.sleep(delayMemory)
	require.Zero(t, d.worst(), "not for ever")
	save(time.Millisecond)
	require.Equal(t, time.Millisecond, d.worst())
	d.begin()
	c.sleep(time.Minute)
	require.Equal(t, time.Minute, d.worst(), "it has not ended yet")
	require.Equal(t, time.Minute, d.pending())
	d.end()
	require.Zero(t, d.pending())
	require.Equal(t, time.Minute, d.worst())
}
