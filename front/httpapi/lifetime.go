package httpapi

import (
	"strconv"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/gateway"
)

// never is the TTL of a record that does not expire, even in a table with a default TTL.
const never = "never"

// A lifetime is the expiry that a write asks for.
type lifetime struct {
	expire, ttl uint32 // see kv.Put
	permanent   bool
	onCreation  bool // an existing record keeps its expiry
}

// lifetimeOf parses the parameters ttl and create_ttl.
func (r *request) lifetimeOf(p params) (lifetime, error) {
	name, l := "ttl", lifetime{onCreation: p.has("create_ttl")}
	if l.onCreation {
		name = "create_ttl"
	}
	switch {
	case l.onCreation && p.has("ttl"):
		return l, errInvalid.because("specify ttl or create_ttl, not both")
	case !p.has(name) || p[name] == never:
		l.permanent = p.has(name)
		return l, nil
	}
	seconds, err := strconv.ParseUint(p[name], 10, 32)
	if err != nil || seconds < 1 || seconds > gateway.MaxTTL {
		return l, errInvalid.because("%s must be a whole number of seconds from 1 to %d, or %s, not %.80q",
			name, gateway.MaxTTL, never, p[name])
	}
	l.expire, l.ttl = kv.ExpireAfter(uint64(r.now().UnixMilli()), seconds), uint32(seconds)
	return l, nil
}

// lifetimeOfMembers is like lifetimeOf, for an operation in a batch or a transaction.
func (r *request) lifetimeOfMembers(j *operationJSON) (lifetime, error) {
	if j.TTL == nil && j.CreateTTL == nil {
		return lifetime{}, nil
	}
	p := params{}
	if j.TTL != nil {
		p["ttl"] = ttlParameter(*j.TTL)
	}
	if j.CreateTTL != nil {
		p["create_ttl"] = ttlParameter(*j.CreateTTL)
	}
	return r.lifetimeOf(p)
}

// ttlParameter converts a TTL in a JSON body to the form that it has in a URL.
func ttlParameter(value jsontext.Value) string {
	if string(value) == `"`+never+`"` {
		return never
	}
	return string(value)
}
