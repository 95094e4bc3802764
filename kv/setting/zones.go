package setting

import (
	"errors"
	"slices"
	"strings"
)

// LeaderZones is the name of the setting that lists the zones in which a table's leaders should be.
const LeaderZones = "placement.leader_zones"

// zoneList parses names between commas.
func zoneList(text string) ([]string, error) {
	zones := strings.Split(text, ",")
	for i := range zones {
		zones[i] = strings.TrimSpace(zones[i])
	}
	if slices.Contains(zones, "") {
		return nil, errors.New("a zone name is empty")
	}
	return zones, nil
}

// LeaderZonesOf returns Values.LeaderZones without parsing the other settings of a table.
func LeaderZonesOf(envs map[string]string) []string {
	zones, _ := zoneList(envs[LeaderZones]) // what does not parse is not in force
	return zones
}
