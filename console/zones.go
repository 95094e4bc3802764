package console

import (
	"maps"
	"slices"
	"time"

	"github.com/arionkv/arion/ops"
)

// zoneView contains the information about a zone that the page cannot compute from the zone's nodes.
type zoneView struct {
	Name string `json:"name"`
	// Indispensable is the number of shards that would lose their quorum if the zone were lost.
	Indispensable int        `json:"indispensable"`
	Links         []linkView `json:"links"`
}

type linkView struct {
	To     string  `json:"to"`
	TripMS float64 `json:"trip_ms"`
	Cut    bool    `json:"cut"`
}

func viewOfZones(t ops.Topology) (zones []zoneView) {
	for _, name := range slices.Sorted(maps.Keys(t.Indispensable)) {
		zone := zoneView{Name: name, Indispensable: t.Indispensable[name], Links: []linkView{}}
		for _, l := range t.Links {
			if end := slices.Index(l.Zones[:], name); end >= 0 {
				zone.Links = append(zone.Links, linkView{To: l.Zones[1-end], TripMS: float64(l.Trip) / float64(time.Millisecond), Cut: l.Cut})
			}
		}
		zones = append(zones, zone)
	}
	return zones
}
