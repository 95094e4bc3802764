package console_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestHungServerGreysOutThePage(t *testing.T) {
	t.Parallel()
	s := stageOf(t, inMemory(t), "")
	s.skewClock(-time.Hour)
	s.open("")
	defer s.faults.hung.Store(false)
	s.cluster.Eventually("the server hangs while all is well", func() error {
		s.faults.hung.Store(false)
		s.until(`document.body.innerText.includes('All is well') && !document.querySelector('.notice')`)
		s.faults.hung.Store(true)
		s.shows("Not up to date")
		if text := s.text(); !strings.Contains(text, "Last known state: All is well") {
			return errors.New(text) // on a busy machine, the last response may have reported a slow server
		}
		return nil
	})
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
	t.Parallel()
	o := inMemory(t)
	o.Metas = 3
	s := stageOf(t, o, "")
	s.open("events")
	s.shows("was elected leader of the meta servers")
	var addr string
	s.cluster.Eventually("a meta server leads", func() error {
		metas, _ := s.view()["metas"].([]any)
		i := slices.IndexFunc(metas, func(m any) bool { return m.(map[string]any)["leads"] == true })
		if i < 0 {
			return fmt.Errorf("the meta servers are %v", metas)
		}
		addr = metas[i].(map[string]any)["address"].(string)
		return nil
	})
	name := s.cluster.MetaNames()[slices.Index(s.cluster.Metas(), addr)]

	s.cluster.Stop(name)
	s.shows(addr + " meta server stopped answering")
	s.until(fmt.Sprintf(`[...document.querySelectorAll('.timeline p')]
		.some(p => p.innerText.includes('was elected') && !p.innerText.includes(%q))`, addr))
	s.cluster.Restart(name)
	s.shows(addr + " meta server is back")
}
