package cli

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/plural"
)

// Never is the TTL of a record that does not expire, even in a table with a default TTL.
const Never = "never"

// TTL is like Seconds, but accepts Never, and refuses a number that is probably the time of expiry. See CheckTTL.
func TTL(name, text string) (time.Duration, error) {
	if text == Never {
		return client.Permanent, nil
	}
	ttl, err := Seconds(name, text)
	return ttl, cmp.Or(err, CheckTTL(name, text))
}

// CheckTTL returns a usage error if a TTL without a unit looks like a Unix time, or like a date such as 20310325.
func CheckTTL(name, text string) error {
	n, err := strconv.ParseInt(text, 10, 64)
	date, _ := time.Parse("20060102", text) // year 1 unless text is a date
	switch {
	case err == nil && isUnixTime(n):
		date = time.Unix(n, 0).UTC()
	case date.Year()/100 != 20:
		return nil
	}
	return Usagef(fmt.Sprintf("%s %s looks like the date %s, but would mean %s from now; give the remaining time, "+
		"such as 7d, or write %[2]ss if you mean seconds", name, text, date.Format(time.DateOnly),
		plural.Count(n/86400, "day")))
}

// isUnixTime reports whether a number of seconds is more likely a time after 2001 than a duration. Whole years, whole
// billions and the largest 32-bit integer are the usual ways to write "practically never".
func isUnixTime(n int64) bool {
	const billion, year = 1_000_000_000, 365 * 86400
	return n > billion && n < math.MaxInt32 && n%billion != 0 && n%year != 0 && n%(year+86400/4) != 0
}
