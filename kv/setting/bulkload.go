package setting

import (
	"encoding/json"
	"errors"
	"slices"
)

// BulkLoad says which files are loaded into a table, and how far that is. Only meta servers write it.
type BulkLoad struct {
	// ID grows with each load of the table; 0 = there never was one.
	ID    uint64    `json:"id"`
	State LoadState `json:"state"`
	// URL names a store as for backups, and Dir the folder in it that has bulk_load_info.
	URL string `json:"url,omitempty"`
	Dir string `json:"dir,omitempty"`
	// DataVersion is the form of the values in the files, by the numbers of Pegasus.
	DataVersion int `json:"data_version,omitempty"`
	// Behind leaves all records alone that the table has.
	Behind bool   `json:"behind,omitempty"`
	Paused bool   `json:"paused,omitempty"`
	Error  string `json:"error,omitempty"` // why it has failed
}

// LoadState is how far a BulkLoad is.
type LoadState string

// The states. A load is checked, then loaded; it may fail or be cancelled during either.
const (
	LoadChecking  LoadState = "checking"
	LoadLoading   LoadState = "loading"
	LoadSucceeded LoadState = "succeeded"
	LoadFailed    LoadState = "failed"
	LoadCancelled LoadState = "cancelled"
	LoadCleared   LoadState = "cleared" // it has ended, and how is forgotten
)

// Running reports whether the load has begun and not ended. A paused one has not.
func (l BulkLoad) Running() bool { return l.State == LoadChecking || l.State == LoadLoading }

// String writes the setting.
func (l BulkLoad) String() string {
	b, _ := json.Marshal(l) // plain data always encodes
	return string(b)
}

// ParseBulkLoad reads the setting.
func ParseBulkLoad(text string) (l BulkLoad, err error) {
	states := []LoadState{LoadChecking, LoadLoading, LoadSucceeded, LoadFailed, LoadCancelled, LoadCleared}
	if json.Unmarshal([]byte(text), &l) != nil || l.ID == 0 || !slices.Contains(states, l.State) {
		return BulkLoad{}, errors.New("not a bulk load with an id and a state")
	}
	return l, nil
}
