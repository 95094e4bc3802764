package setting

import (
	"errors"
	"strconv"
	"time"
)

// The settings for Redis's clients.
const (
	RedisDatabase     = "redis.database"
	RedisPipelines    = "redis.pipelines"
	RedisMaxAge       = "redis.max_age_ms"
	RedisTransactions = "redis.transactions"
)

// MaxRedisDatabase is the highest database number.
const MaxRedisDatabase = 9999

// Redis says how a table of model records is served to Redis's clients.
type Redis struct {
	// MaxAge is the greatest age of the reads of a connection that has sent READONLY.
	MaxAge time.Duration
	// Database is the number that selects the table, in decimal; empty if it is not served.
	Database string
	// Pipelines says whether commands on different keys may overtake each other.
	Pipelines Across
	// Transactions says whether one over several keys is atomic as a whole, or only for each key.
	Transactions Across
}

// Across is how commands on several keys are treated.
type Across uint8

// The choices.
const (
	Strict   Across = iota // what Redis promises holds, or the commands are rejected
	KeyByKey               // it holds for each key alone
)

var across = word[Across]("strict", "key_by_key")

// databaseNumber accepts one spelling of each number, because tables are found by comparing texts.
func databaseNumber(text string) (string, error) {
	n, err := number(0, MaxRedisDatabase)(text)
	if err == nil && strconv.Itoa(n) != text {
		err = errors.New("leading zeros are not allowed")
	}
	return text, err
}
