package console_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestHungServerGreysOutThePage(t *testing.T) {
	s := stageOf(t, inMemory(t), "")
	s.skewClock(-time.Hour)
	s.open("")
	s.shows("All is well")
	s.faults.hung.Store(true)
	defer s.faults.hung.Store(false)
	s.shows("Not up to date")
	s.shows("Last known state: All is well")
	require.Equal(t, "grayscale(1)",
		evaluate[string](s, `getComputedStyle(document.querySelector('.verdict').parentElement).filter`))
	require.Contains(t, evaluate[[]string](s, `[...document.querySelectorAll('.notice a')].map(a => a.href)`),
		"http://"+s.cluster.Metas()[0]+"/console/#/")
	s.accessible()
	s.keep("outdated")

	dead := s.cluster.Replicas()[0]
	s.cluster.Stop(dead)
	s.shows("this server is not responding") // the request has timed out
	s.faults.hung.Store(false)
	s.shows(s.cluster.Addr(dead) + " is not alive")
	s.until(`!document.querySelector('.outdated, .notice')`)
}

func TestEventsListTheMetaServers(t *testing.T) {
	o := inMemory(t)
	o.Metas = 3
	s := stageOf(t, o, "")
	s.open("events")
	s.shows("was elected leader of the meta servers")
	require.NotContains(t, s.text(), "stopped answering")
	metas := s.view()["metas"].([]any)
	leader := metas[slices.IndexFunc(metas, func(m any) bool { return m.(map[string]any)["leads"] == true })]
	addr := leader.(map[string]any)["address"].(string)
	name := s.cluster.MetaNames()[slices.Index(s.cluster.Metas(), addr)]

	s.cluster.Stop(name)
	s.shows(addr + " meta server stopped answering")
	s.until(fmt.Sprintf(`[...document.querySelectorAll('.timeline p')]
		.some(p => p.innerText.includes('was elected') && !p.innerText.includes(%q))`, addr))
	s.cluster.Restart(name)
	s.shows(addr + " meta server is back")
}
