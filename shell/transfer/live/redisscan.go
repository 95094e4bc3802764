package live

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/transfer"
)

// RedisKey is a key read from Redis with its content, or one part of a large hash.
type RedisKey struct {
	Name    []byte
	Type    string
	Expires time.Time         // zero if the key does not expire
	Records []transfer.Record // empty unless the key is a string or a hash
	// Fault, if not nil, is the reason why Arion cannot store the key. Records is then empty.
	Fault error
	// rest is the HSCAN cursor for the remaining fields of a hash, or "" if there are none.
	rest string
}

// IsCopied reports whether the key can be copied: it is a string or a hash, and has no Fault.
func (k *RedisKey) IsCopied() bool { return (k.Type == "string" || k.Type == "hash") && k.Fault == nil }

// markUncopyable marks the key as not copied because of fault, and discards its records.
func (k *RedisKey) markUncopyable(fault error) {
	k.Fault = fault
	k.Records, k.rest = nil, ""
}

// IsWhole reports whether all of the key's fields have been read. If not, RedisServer.NextFields returns
// more.
func (k *RedisKey) IsWhole() bool { return k.rest == "" }

// RedisStart is the cursor that starts a scan. The scan returns the same value when it is complete.
const RedisStart = "0"

const (
	// redisPageKeys is the number of keys, or hash fields, requested at a time. It is small enough not to delay
	// the source's other clients.
	redisPageKeys = 500
	// redisPageBytes is the total size of values above which a page's keys are split across several calls to
	// visit.
	redisPageBytes = 4 << 20
)

// Page reads one page of keys at cursor, passes them to visit in one or more calls, and returns the next
// cursor. Like SCAN, a full scan returns every key that exists for its whole duration, and may return some
// keys twice.
func (r *RedisServer) Page(cursor string, visit func([]RedisKey) error) (next string, err error) {
	args := []any{cursor, "COUNT", redisPageKeys}
	if r.source.Match != "" {
		args = append(args, "MATCH", r.source.Match)
	}
	next, names, err := scanReply(r.conn.Do("SCAN", args...))
	if err != nil {
		return "", fmt.Errorf("SCAN: %w", err)
	}
	keys, err := r.describe(names)
	if err != nil {
		return "", err
	}
	if r.source.TypesOnly {
		return next, visit(keys)
	}
	for _, k := range keys {
		switch k.Type {
		case "string": // read at most one byte more than the largest allowed value
			err = cmp.Or(err, r.conn.Send("GETRANGE", k.Name, 0, setting.LargestValue), r.conn.Send("EXISTS", k.Name))
		case "hash":
			err = cmp.Or(err, r.conn.Send("HSCAN", k.Name, RedisStart, "COUNT", redisPageKeys))
		}
	}
	if err := cmp.Or(err, r.conn.Flush()); err != nil {
		return "", err
	}
	for len(keys) > 0 {
		var part []RedisKey
		if part, keys, err = r.receive(keys); err == nil {
			err = visit(part)
		}
		if err != nil {
			return "", err
		}
	}
	return next, nil
}

func scanReply(reply any, err error) (cursor string, items [][]byte, _ error) {
	parts, err := redis.Values(reply, err)
	if err == nil {
		_, err = redis.Scan(parts, &cursor, &items)
	}
	return cursor, items, err
}

// describe fetches the types and expiry times of the named keys. It omits keys that no longer exist.
func (r *RedisServer) describe(names [][]byte) (keys []RedisKey, err error) {
	for _, name := range names {
		err = cmp.Or(err, r.conn.Send("TYPE", name), r.conn.Send("PTTL", name))
	}
	if err := cmp.Or(err, r.conn.Flush()); err != nil {
		return nil, err
	}
	for _, name := range names {
		kind, typeErr := redis.String(r.conn.Receive())
		left, ttlErr := redis.Int64(r.conn.Receive())
		if err := cmp.Or(typeErr, ttlErr); err != nil {
			return nil, keyError(name, err)
		}
		if kind != "none" && left != redisMissing {
			keys = append(keys, RedisKey{Name: name, Type: kind, Expires: r.expiryIn(left)})
		}
	}
	return keys, nil
}

// Lacks looks up the named keys on the server. The first result lists the keys that are missing or are neither
// strings nor hashes. The second result lists the keys that belong to another server of the Redis cluster.
func (r *RedisServer) Lacks(names [][]byte) (lacked, elsewhere [][]byte, err error) {
	for _, name := range names {
		err = cmp.Or(err, r.conn.Send("TYPE", name))
	}
	if err := cmp.Or(err, r.conn.Flush()); err != nil {
		return nil, nil, err
	}
	for _, name := range names {
		var k RedisKey
		k.Type, err = redis.String(r.conn.Receive())
		switch {
		case isReply(err) && strings.HasPrefix(err.Error(), "MOVED"):
			elsewhere = append(elsewhere, name)
		case err != nil:
			return nil, nil, keyError(name, err)
		case !k.IsCopied():
			lacked = append(lacked, name)
		}
	}
	return lacked, elsewhere, nil
}

// redisMissing is the TTL that Redis returns for a key or field that does not exist. It returns -1 for one
// that never expires.
const redisMissing = -2

func (r *RedisServer) expiryIn(ms int64) time.Time {
	if ms < 0 {
		return time.Time{}
	}
	// add milliseconds directly, because a Duration could overflow
	const longest = 1 << 48 // about 9,000 years
	return time.UnixMilli(r.source.Now().UnixMilli() + min(ms, longest))
}

func keyError(name []byte, err error) error {
	if text := err.Error(); strings.HasPrefix(text, "MOVED") || strings.HasPrefix(text, "ASK") {
		return fmt.Errorf("the key %.60q is moving to another server; wait until the migration has finished: %w", name, err)
	}
	return fmt.Errorf("the key %.60q: %w", name, err)
}

// isReplaced reports whether err means that the key's type has changed since describe read it.
func isReplaced(err error) bool { return isReply(err) && strings.Contains(err.Error(), "WRONGTYPE") }

// receive reads the replies to the pipelined requests for the keys' values. It processes the keys in order, and
// stops after about redisPageBytes. The first result holds the keys that were read, except those that no longer
// exist. The second result holds the keys whose replies have not been read yet.
func (r *RedisServer) receive(keys []RedisKey) (read, rest []RedisKey, err error) {
	var pairs [][][]byte // alternating field names and values, for each key in read
	for size := 0; len(keys) > 0 && size < redisPageBytes; keys = keys[1:] {
		k, exists := keys[0], true
		var fields [][]byte
		switch k.Type {
		case "string":
			value, valueErr := redis.Bytes(r.conn.Receive())
			if exists, err = redis.Bool(r.conn.Receive()); !errors.Is(valueErr, redis.ErrNil) {
				err = cmp.Or(valueErr, err)
			}
			k.add(nil, value, time.Time{})
			size += len(value)
		case "hash":
			fields, err = k.takePage(r.conn.Receive())
			if exists = len(fields) > 0 || !k.IsWhole(); err == nil && !k.IsWhole() {
				err = r.findEmptyField(&k)
			}
		}
		if err != nil && !isReplaced(err) {
			return nil, nil, keyError(k.Name, err)
		}
		if exists && err == nil {
			read, pairs = append(read, k), append(pairs, fields)
		}
		for _, b := range fields {
			size += len(b)
		}
	}
	return read, keys, r.addFields(read, pairs)
}

// findEmptyField marks a large hash as not copied if it has a field with an empty name. The check is made
// before any part of the hash is copied.
func (r *RedisServer) findEmptyField(k *RedisKey) error {
	found, err := redis.Bool(r.second.Do("HEXISTS", k.Name, ""))
	if found {
		k.add([]byte{}, nil, time.Time{}) // which rejects the field
	}
	return err
}

func (k *RedisKey) add(field, value []byte, expires time.Time) {
	record, err := transfer.RedisRecord(k.Name, field, value, transfer.HashExpiry{Key: k.Expires, Field: expires})
	if err != nil {
		k.markUncopyable(err)
	} else if k.Fault == nil {
		k.Records = append(k.Records, record)
	}
}

// takePage saves the cursor from an HSCAN reply, and returns the reply's alternating field names and values.
func (k *RedisKey) takePage(reply any, err error) (pairs [][]byte, _ error) {
	if k.rest, pairs, err = scanReply(reply, err); k.rest == RedisStart {
		k.rest = ""
	}
	return pairs[:len(pairs)&^1], err
}

// addFields fetches the expiry time of each field in pairs, and adds the fields to the corresponding keys as
// records.
func (r *RedisServer) addFields(keys []RedisKey, pairs [][][]byte) (err error) {
	for i, fields := range pairs {
		if len(fields) > 0 && r.fieldExpiry {
			args := []any{keys[i].Name, "FIELDS", len(fields) / 2}
			for pair := range slices.Chunk(fields, 2) {
				args = append(args, pair[0])
			}
			err = cmp.Or(err, r.second.Send("HPTTL", args...))
		}
	}
	if err := cmp.Or(err, r.second.Flush()); err != nil {
		return err
	}
	for i, fields := range pairs {
		left := slices.Repeat([]int64{-1}, len(fields)/2)
		if len(fields) > 0 && r.fieldExpiry {
			if left, err = redis.Int64s(r.second.Receive()); err != nil && !isReplaced(err) {
				return keyError(keys[i].Name, err)
			}
		}
		for n, ms := range left[:min(len(left), len(fields)/2)] {
			if ms != redisMissing {
				keys[i].add(append([]byte{}, fields[2*n]...), fields[2*n+1], r.expiryIn(ms))
			}
		}
	}
	return nil
}

// NextFields returns the next part of a hash for which IsWhole is false. It may be called from Page's visit
// function.
func (r *RedisServer) NextFields(k RedisKey) (RedisKey, error) {
	part := []RedisKey{{Name: k.Name, Type: k.Type, Expires: k.Expires}}
	fields, err := part[0].takePage(r.second.Do("HSCAN", k.Name, k.rest, "COUNT", redisPageKeys))
	if err != nil && !isReplaced(err) {
		return k, keyError(k.Name, err)
	}
	err = r.addFields(part, [][][]byte{fields})
	return part[0], err
}

// Fields returns records for the named fields that exist in a hash, and the hash's total number of fields. It
// may be called from Page's visit function.
func (r *RedisServer) Fields(k RedisKey, names [][]byte) (records []transfer.Record, count int64, err error) {
	var values, fields [][]byte
	if count, err = redis.Int64(r.second.Do("HLEN", k.Name)); err == nil && len(names) > 0 {
		values, err = redis.ByteSlices(r.second.Do("HMGET", redis.Args{k.Name}.AddFlat(names)...))
	}
	if err != nil && !isReplaced(err) {
		return nil, 0, keyError(k.Name, err)
	}
	for i, value := range values[:min(len(values), len(names))] {
		if value != nil {
			fields = append(fields, names[i], value)
		}
	}
	part := []RedisKey{{Name: k.Name, Type: k.Type, Expires: k.Expires}}
	err = r.addFields(part, [][][]byte{fields})
	return part[0].Records, count, err
}
