package setting

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOrderedTTLComesBehindTheTablesOwnRules(t *testing.T) {
	envs := map[string]string{DefaultTTLName: "50", CompactOnce: "700", CompactOnceTTL: "50@700"}
	v, err := Parse(envs)
	require.NoError(t, err)
	require.True(t, v.RulesAt(699).None(), "not yet")
	require.True(t, v.RulesAt(700).Once)

	envs["user_specified_compaction"] = `{"ops":[{"type":"COT_DELETE","rules":[{"type":"FRT_HASHKEY_PATTERN","params":"{\"pattern\":\"x\",\"match_type\":\"SMT_MATCH_PREFIX\"}"}]}]}`
	v, err = Parse(envs)
	require.NoError(t, err)
	rules := v.RulesAt(700)
	require.False(t, rules.Once)
	require.NotEqual(t, v.Rules.Digest, rules.Digest)
	judge := func(hashKey string, expire uint32) []any {
		expire, change := rules.Judge([]byte(hashKey), nil, expire, 10)
		return []any{int(expire), change}
	}
	require.Equal(t, []any{60, true}, judge("a", 0))
	require.Equal(t, []any{0, false}, judge("a", 5000))
	require.Equal(t, []any{0, true}, judge("x", 0))

	envs[CompactDisabled] = "true"
	v, err = Parse(envs)
	require.NoError(t, err)
	require.Same(t, v.Rules, v.RulesAt(700))
	require.Error(t, Check(CompactOnceTTL, "50"))
}

func TestUpdateOfTheTTLWithoutAValueCannotBeSet(t *testing.T) {
	for params, valid := range map[string]bool{`,\"value\":0`: true, `,\"valeu\":9`: false, ``: false} {
		text := `{"ops":[{"type":"COT_UPDATE_TTL","params":"{\"type\":\"UTOT_FROM_NOW\"` + params +
			`}","rules":[{"type":"FRT_TTL_RANGE","params":"{\"start_ttl\":0,\"stop_ttl\":0}"}]}]}`
		require.NoError(t, Check(rulesName, text), "stored rules still parse")
		require.Equal(t, valid, CheckNew(rulesName, text) == nil, params)
	}
}
