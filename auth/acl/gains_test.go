package acl

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestGainsOfANewName(t *testing.T) {
	rules, err := ParseRules(`{"roles": {"office": {"rights": "read", "from": ["10.0.0.0/8"]}},
		"users": {"ada": {"grants": [
			{"role": "owner", "tables": "shop*"}, {"role": "reader", "tables": "news"},
			{"role": "reader", "tables": "eu*", "part": "eu:*"}, {"role": "office", "tables": "inside"}]}}}`)
	require.NoError(t, err)
	for names, want := range map[[2]string]Rights{
		{"shop1", "shop2"}: 0, {"shop1", "hr"}: 0, {"hr", "shop1"}: Read | Write, {"news", "shop1"}: Write,
		{"eu1", "eu2"}: 0, {"news", "eu1"}: 0, {"hr", "eu1"}: Read, {"eu1", "news"}: Read,
		{"hr", "inside"}: Read, {"inside", "news"}: Read,
	} {
		require.Equal(t, want, rules.Gains("ada", nil, netip.MustParseAddr("192.0.2.1"), names[0], names[1]), names)
	}
}
