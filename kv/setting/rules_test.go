package setting

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

// text builds the env: op type, op params, then pairs of rule type and params.
func text(kind, params string, pairs ...string) string {
	type m = map[string]any
	var list []m
	for i := 0; i < len(pairs); i += 2 {
		list = append(list, m{"type": pairs[i], "params": pairs[i+1]})
	}
	b, _ := json.Marshal(m{"ops": []m{{"type": kind, "params": params, "rules": list}}})
	return string(b)
}

const (
	hashA    = `{"pattern":"a","match_type":"SMT_MATCH_PREFIX"}`
	sortZ    = `{"pattern":"z","match_type":"SMT_MATCH_POSTFIX"}`
	anyMid   = `{"pattern":"mid","match_type":"SMT_MATCH_ANYWHERE"}`
	soon     = `{"start_ttl":10,"stop_ttl":20}`
	noExpiry = `{"start_ttl":0,"stop_ttl":0}`
)

func TestJudge(t *testing.T) {
	const now = 1000
	for name, c := range map[string]struct {
		env        string
		hash, sort string
		expire     uint32
		want       uint32
		change     bool
	}{
		"delete":          {text(opDelete, "", onHashKey, hashA), "abc", "x", 0, 0, true},
		"other hash key":  {text(opDelete, "", onHashKey, hashA), "ba", "x", 0, 0, false},
		"all rules":       {text(opDelete, "", onHashKey, hashA, onSortKey, sortZ), "a", "xz", 0, 0, true},
		"one rule fails":  {text(opDelete, "", onHashKey, hashA, onSortKey, sortZ), "a", "zx", 0, 0, false},
		"anywhere":        {text(opDelete, "", onSortKey, anyMid), "h", "amidst", 0, 0, true},
		"ttl in range":    {text(opDelete, "", onTTL, soon), "h", "", now + 10, 0, true},
		"ttl at the end":  {text(opDelete, "", onTTL, soon), "h", "", now + 20, 0, true},
		"ttl too long":    {text(opDelete, "", onTTL, soon), "h", "", now + 21, 0, false},
		"ttl without":     {text(opDelete, "", onTTL, soon), "h", "", 0, 0, false},
		"no expiry":       {text(opDelete, "", onTTL, noExpiry), "h", "", 0, 0, true},
		"from now":        {text(opUpdateTTL, `{"type":"UTOT_FROM_NOW","value":50}`, onHashKey, hashA), "a", "", 0, now + 50, true},
		"from current":    {text(opUpdateTTL, `{"type":"UTOT_FROM_CURRENT","value":50}`, onHashKey, hashA), "a", "", now + 5, now + 55, true},
		"from no current": {text(opUpdateTTL, `{"type":"UTOT_FROM_CURRENT","value":50}`, onHashKey, hashA), "a", "", 0, 0, false},
		"timestamp":       {text(opUpdateTTL, `{"type":"UTOT_TIMESTAMP","value":1451607400}`, onHashKey, hashA), "a", "", 0, 1000, true},
		"timestamp as is": {text(opUpdateTTL, `{"type":"UTOT_TIMESTAMP","value":1451607400}`, onHashKey, hashA), "a", "", 1000, 1000, false},
	} {
		t.Run(name, func(t *testing.T) {
			r, err := compactionRules(c.env)
			require.NoError(t, err)
			require.NotZero(t, r.Digest)
			expire, change := r.Judge([]byte(c.hash), []byte(c.sort), c.expire, now)
			require.Equal(t, c.change, change)
			if change {
				require.Equal(t, c.want, expire)
			}
		})
	}
	var none *Rules
	require.True(t, none.None())
	r, err := compactionRules("")
	require.NoError(t, err)
	require.True(t, r.None())
}

func TestBadRules(t *testing.T) {
	for _, env := range []string{
		"{", "[]", "{}", `{"ops":[]}`, text("COT_X", "", onHashKey, hashA), text(opDelete, ""),
		text(opDelete, "", "FRT_X", hashA), text(opDelete, "", onHashKey, "x"), text(opDelete, "", onHashKey, `{"pattern":"","match_type":"SMT_MATCH_PREFIX"}`),
		text(opDelete, "", onHashKey, `{"pattern":"a","match_type":"SMT"}`), text(opDelete, "", onTTL, `{"start_ttl":5}`),
		text(opDelete, "", onTTL, `{"start_ttl":5,"stop_ttl":4}`), text(opDelete, "", onTTL, `{"start_ttl":-1,"stop_ttl":4}`),
		text(opUpdateTTL, "", onHashKey, hashA), text(opUpdateTTL, `{"type":"X","value":1}`, onHashKey, hashA),
		text(opUpdateTTL, `{"type":"UTOT_TIMESTAMP","value":5}`, onHashKey, hashA), text(opUpdateTTL, `{"type":"UTOT_FROM_NOW","value":-5}`, onHashKey, hashA),
	} {
		_, err := compactionRules(env)
		require.Error(t, err, env)
	}
}

// inTurn joins the operations of several envs.
func inTurn(envs ...string) string {
	return strings.ReplaceAll(strings.Join(envs, ""), `]}{"ops":[`, ",")
}

func TestFirstMatchingOperationDecides(t *testing.T) {
	const now = 1000
	r, err := compactionRules(inTurn(
		text(opUpdateTTL, `{"type":"UTOT_FROM_CURRENT","value":50}`, onHashKey, hashA),
		text(opDelete, "", onSortKey, sortZ),
	))
	require.NoError(t, err)
	judge := func(hashKey string, expire uint32) string {
		return fmt.Sprint(r.Judge([]byte(hashKey), []byte("z"), expire, now))
	}
	require.Equal(t, "1051 true", judge("a", now+1))
	require.Equal(t, "0 false", judge("a", 0), "also if it changes nothing")
	require.Equal(t, "0 true", judge("b", 0))
	require.Equal(t, "4294967295 true", judge("a", math.MaxUint32-49), "wrapped around, the expiry would delete it")
}

func TestLimitsOfRules(t *testing.T) {
	for most, env := range map[int]func(n int) string{
		64: func(n int) string { return inTurn(slices.Repeat([]string{text(opDelete, "", onTTL, soon)}, n)...) },
		16: func(n int) string { return text(opDelete, "", slices.Repeat([]string{onTTL, soon}, n)...) },
		4096: func(n int) string {
			return text(opDelete, "", onHashKey, strings.Replace(anyMid, "mid", strings.Repeat("p", n), 1))
		},
	} {
		_, err := compactionRules(env(most))
		require.NoError(t, err)
		_, err = compactionRules(env(most + 1))
		require.ErrorContains(t, err, fmt.Sprint("1 to ", most))
	}
}

func TestLimitsOfTimesInRules(t *testing.T) {
	update := func(kind string, n int64) string {
		return text(opUpdateTTL, fmt.Sprintf(`{"type":%q,"value":%d}`, kind, n), onHashKey, hashA)
	}
	ttl := func(params string) string { return text(opDelete, "", onTTL, params) }
	for taken, refused := range map[string]string{
		update(fromNow, 0):                           update(fromNow, -1),
		update(fromCurrent, math.MaxUint32):          update(fromCurrent, math.MaxUint32+1),
		update(timestamp, key.EpochUnix+1):           update(timestamp, key.EpochUnix), // which would mean never
		ttl(`{"start_ttl":0,"stop_ttl":4294967295}`): ttl(`{"start_ttl":0,"stop_ttl":4294967296}`),
		ttl(`{"start_ttl":5,"stop_ttl":5}`):          ttl(`{"stop_ttl":5}`),
	} {
		require.NoError(t, Check("user_specified_compaction", taken))
		require.Error(t, Check("user_specified_compaction", refused), refused)
	}
}

// "Whatever has less than a minute left" must not delete the records that never expire.
func TestRecordsOutsideARangeOfTTLsStay(t *testing.T) {
	const now = 1000
	digests := map[uint64]bool{}
	for params, expire := range map[string]uint32{`{"start_ttl":0,"stop_ttl":60}`: 0, soon: now + 9, noExpiry: now + 1} {
		r, err := compactionRules(text(opDelete, "", onTTL, params))
		require.NoError(t, err)
		_, change := r.Judge(nil, nil, expire, now)
		require.False(t, change, params)
		digests[r.Digest] = true
	}
	require.Len(t, digests, 3, "a sweep notices by the digest that the rules have changed")
}
