package ops

// Event is a line of the cluster's timeline, as the meta servers report it.
type Event struct {
	UnixMS  int64  `json:"unix_ms"`
	Kind    string `json:"kind"` // node, disk, leader, shard, table, setting or access
	Warning bool   `json:"warning"`
	Subject string `json:"subject"`
	Text    string `json:"text"`
	By      string `json:"by"` // empty: the cluster acted by itself
}
