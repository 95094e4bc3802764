package console_test

import "testing"

func TestZonesShowTheirLinksAndMajorities(t *testing.T) {
	type object = map[string]any
	s := newStage(t)
	view := s.view()
	first(view, "nodes")["zone"] = "east"
	view["zones"] = []object{
		{"name": "east", "indispensable": 7, "links": []object{{"to": "west", "cut": true}}},
		{"name": "west", "indispensable": 0, "links": []object{{"to": "north", "trip_ms": 30}}},
	}
	s.pretend(object{"cluster": view})
	for _, page := range []string{"", "nodes"} {
		s.open(page)
		for _, text := range []string{"west: unreachable", "north: 30", "7 shards"} {
			s.shows(text)
		}
		s.accessible()
	}
}
