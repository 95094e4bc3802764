package httpapi

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
)

// auditedSite returns a site, and the administrative lines of its audit log.
func auditedSite(t *testing.T) (*site, chan auth.Event) {
	s := newSite(t, gatetest.Options{Rules: `{"users": {
		"out": {"grants": [{"role": "owner", "tables": "other"}]},
		"own": {"grants": [{"role": "owner", "tables": "t"}]},
		"bob": {"grants": [{"role": "reader", "tables": "t"}]}}}`})
	lines := make(chan auth.Event, 16)
	s.Guard.Record = func(e auth.Event) { lines <- e }
	return s, lines
}

func TestEachRefusalOfAnOutsiderIsAuditedOnce(t *testing.T) {
	s, lines := auditedSite(t)
	outsider := s.as("out")
	for request, body := range map[string]string{
		"GET records": "", "GET records/secret": "", "GET count": "", "GET identity": "", "GET indexes": "",
		"POST changes": "", "GET groups": "", "DELETE groups/g": "", "POST groups/g/reset?to=now": "",

		"POST query":           `{"where": "a = 1"}`,
		"POST query/aggregate": `{"aggregates": ["count(*)"]}`,
		"POST query/update":    `{"where": "a = 1", "set": "a = 2"}`,
		"POST query/delete":    `{"where": "a = 1"}`,
		"POST batch":           `{"operations": [` + putAB + `]}`,
		"POST transaction":     `{"operations": [` + putAB + `]}`,
	} {
		outsider.fails(errForbidden, request, body)
		require.Len(t, lines, 1, request)
		e := <-lines
		require.Equal(t, []any{"out", "t", true}, []any{e.User, e.Table, e.Refused()}, request)
		require.Contains(t, e.Remote, "127.0.0.1")
		require.Contains(t, e.Call, strings.Fields(request)[0]+" /api/v1/tables/t/")
		require.NotContains(t, e.Call, "secret")
	}
}

func TestAdministrationOfGroupsIsAudited(t *testing.T) {
	s, lines := auditedSite(t)
	s.Set(setting.KeepChanges, "60")
	s.as("own").ok("PUT groups/g?owner=eve", "")
	require.Len(t, lines, 1)
	require.NoError(t, (<-lines).Err)
	s.as("bob").fails(errForbidden, "DELETE groups/g", "")
	require.Len(t, lines, 1)
	refusal := <-lines
	require.True(t, refusal.Refused())
	require.Equal(t, 1, strings.Count(refusal.Err.Error(), "not allowed"))
}
