package ops

// SlowRequest is a request that took longer than its table's threshold, as its server
// tells it as JSON.
type SlowRequest struct {
	UnixMS    int64   `json:"unix_ms"`
	Shard     string  `json:"shard"`     // 2.7: table id and number
	Partition int32   `json:"partition"` // that the client named
	Request   string  `json:"request"`
	HashKey   string  `json:"hash_key"` // escaped, and cut when it is long
	TookMS    float64 `json:"took_ms"`
	Stages    string  `json:"stages"`
	Client    string  `json:"client"`
	Node      string  `json:"-"`

	User string `json:"user,omitempty"`
	// These describe a read of several records, as in QueryCost.
	Filter   string `json:"filter,omitempty"`
	Index    string `json:"index,omitempty"`
	Examined int64  `json:"examined,omitempty"`
	Returned int64  `json:"returned,omitempty"`
}

// HotClient is a machine that sends many of a shard's requests, as its server tells it as JSON.
type HotClient struct {
	Shard    string  `json:"shard"`
	Client   string  `json:"client"`
	Share    float64 `json:"share"`
	Requests float64 `json:"recent_requests"` // estimated from a sample
}
