package console_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/console"
)

// view returns the answer of the call cluster, to be changed and given to pretend.
func (s *stage) view() (view map[string]any) {
	require.NoError(s, json.Unmarshal([]byte(s.call("GET", "cluster", "")), &view))
	return view
}

// pretend gives fixed answers to some calls of the console, by their names.
func (s *stage) pretend(answers map[string]any) {
	pages := console.New(s.cluster.Metas(), "")
	mux := http.NewServeMux()
	mux.Handle("/", pages)
	for call, answer := range answers {
		mux.HandleFunc(console.API+call, func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(answer) })
	}
	server := httptest.NewServer(mux)
	s.Cleanup(func() {
		server.Close()
		pages.Close()
	})
	s.pages = server.URL + console.Path
}

func first(view map[string]any, list string) map[string]any {
	return view[list].([]any)[0].(map[string]any)
}

func TestStrainShowsAtAGlance(t *testing.T) {
	s := newStage(t)
	s.table("users")
	s.open("")
	for _, text := range []string{"All replicas have caught up", "No overload", "Compactions are keeping up"} {
		s.shows(text)
	}
	view := s.view()
	node, table := first(view, "nodes"), first(view, "tables")
	node["slowed_replicas"], node["catching_up"], table["catching_up"], table["overload_per_sec"] = 1, 2, 2, 1500
	s.pretend(map[string]any{"cluster": view})
	for page, texts := range map[string][]string{
		"":       {"2 replicas catching up", "Overload: 1,500 requests/s rejected in users", "Writes are slowed on 1 node"},
		"nodes":  {"2 replicas catching up", "writes slowed"},
		"tables": {"2 catching up", "overloaded"},
	} {
		s.open(page)
		for _, text := range texts {
			s.shows(text)
		}
		s.accessible()
		s.keep("strain-" + page)
	}
}

// In the first ten minutes only the counts of the table "partial" have survived. It must not be named the busiest.
func TestLostMinutesMakeNoHeadline(t *testing.T) {
	s := newStage(t)
	s.table("users")
	const minutes, lost = 15, 10
	begin := time.Now().Truncate(time.Minute).Add(-(minutes - 1) * time.Minute)
	complete := begin.Add(lost * time.Minute)
	heat := func(table string, before, after int) map[string]any {
		reads := make([]int, minutes)
		for i := range reads {
			if reads[i] = after; i < lost {
				reads[i] = before
			}
		}
		return map[string]any{"table": table, "first": begin.Unix() / 60, "step": 1, "reads": [][]int{reads}, "writes": [][]int{make([]int, minutes)}}
	}
	maps := map[string]any{"maps": []any{heat("partial", 1000, 10), heat("hot", 0, 90)}}
	for name, c := range map[string]struct {
		restarted int
		moved     int64
	}{
		"one-restarted": {restarted: 1},
		"all-restarted": {restarted: 3},
		"moved":         {moved: complete.Unix()},
	} {
		view := s.view()
		for i, node := range view["nodes"].([]any) {
			started := begin.Add(-time.Hour)
			if i < c.restarted {
				started = complete
			}
			node.(map[string]any)["started"] = started.Unix()
		}
		truthful := s.pages
		maps["moved"] = c.moved
		noRows := map[string]any{"result": map[string]any{"rows": []any{}}}
		s.pretend(map[string]any{"cluster": view, "heat": maps, "run": noRows})
		s.open("heat")
		s.shows("hot received 90 % of the requests since")
		s.shows("Incomplete before")
		s.shows("Hatched minutes are incomplete.")
		s.keep("heat-" + name)
		s.pages = truthful
	}
}
