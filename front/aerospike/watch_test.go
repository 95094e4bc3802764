package aerospike

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func (p *fakePeers) up() (addresses string) {
	for _, peer := range p.watches.up(p.o.Peers()) {
		addresses += peer.Address
	}
	return addresses
}

func TestWatchFollowsAPeerThroughDeathAndRestart(t *testing.T) {
	withPeers(t, func(t *testing.T, p *fakePeers) {
		began := time.Now()
		p.restart("1", saying("1"))
		require.Equal(t, "13", p.up(), "neither is probed yet")
		require.Equal(t, "1", p.up())
		p.restart("1", saying("1"))
		require.Equal(t, "1", p.up(), "it has only closed the connection")
		p.restart("1", nil)
		require.Empty(t, p.up())
		require.Zero(t, time.Since(began))

		p.restart("3", saying("3"))
		time.Sleep(watchAgain + 1)
		require.Equal(t, "3", p.up())
	})
}

func TestFrozenPeersDelayAClientByOneMoment(t *testing.T) {
	withPeers(t, func(t *testing.T, p *fakePeers) {
		p.restart("1", saying(silence))
		p.restart("3", saying(silence))
		p.up()
		began := time.Now()
		require.Equal(t, "13", p.up())
		require.Equal(t, watchMoment, time.Since(began), "for all of them together")
		time.Sleep(watchTimeout)
		require.Empty(t, p.up())
		require.Equal(t, watchMoment+watchTimeout, time.Since(began), "and not once they count as dead")
	})
}

func TestWatchesLastWhileClientsAsk(t *testing.T) {
	withPeers(t, func(t *testing.T, p *fakePeers) {
		p.restart("1", saying("1"))
		for range 4 {
			p.up()
			time.Sleep(watchIdle * 7 / 10)
			p.requireOpen(t, 1)
		}
		time.Sleep(2 * watchIdle)
		dials := p.requireOpen(t, 0)
		time.Sleep(watchIdle)
		require.Equal(t, dials, p.requireOpen(t, 0), "the dead one is not probed either")

		p.up()
		p.requireOpen(t, 1)
		began := time.Now()
		p.watches.close()
		require.LessOrEqual(t, time.Since(began), watchAgain)
		dials = p.requireOpen(t, 0)
		p.up()
		require.Equal(t, dials, p.requireOpen(t, 0), "a closed front dials nobody")
	})
}
