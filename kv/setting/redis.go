package setting

import (
	"errors"
	"strconv"
	"time"
)

// The names of the settings for Redis clients.
const (
	RedisDatabase     = "redis.database"
	RedisPipelines    = "redis.pipelines"
	RedisMaxAge       = "redis.max_age_ms"
	RedisTransactions = "redis.transactions"
)

// MaxRedisDatabase is the highest database number.
const MaxRedisDatabase = 9999

// Redis holds the settings that control how a table of the records model is served to Redis clients.
type Redis struct {
	// MaxAge is the maximum staleness of reads on a connection that has sent READONLY.
	MaxAge time.Duration
	// Database is the decimal database number that selects the table. It is empty if the table is not served to
	// Redis clients.
	Database string
	// Pipelines specifies whether commands on different keys may be reordered.
	Pipelines Across
	// Transactions specifies whether a transaction on several keys is atomic as a whole, or only per key.
	Transactions Across
}

// Across specifies the guarantees for commands that involve several keys.
type Across uint8

// The values of Across.
const (
	Strict   Across = iota // provide Redis's guarantees, or reject the commands
	KeyByKey               // provide the guarantees only per key
)

var across = word[Across]("strict", "key_by_key")

// databaseNumber parses a database number. It accepts only the canonical form, because tables are looked up
// by string comparison.
func databaseNumber(text string) (string, error) {
	n, err := number(0, MaxRedisDatabase)(text)
	if err == nil && strconv.Itoa(n) != text {
		err = errors.New("leading zeros are not allowed")
	}
	return text, err
}
