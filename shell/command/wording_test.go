package command

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/render"
)

func TestCounted(t *testing.T) {
	require.Equal(t, []string{"0 records", "1 record", "2 indexes"}, []string{counted(0, "record"), counted(int64(1), "record"), counted(2, "index")})
}

func TestPegasusWordingIsOnlyForItsScripts(t *testing.T) {
	terminal := func() (int, int) { return 80, 24 }
	for _, tc := range []struct {
		called  string
		session *Session
		want    string
	}{
		{"create", &Session{Printer: &render.Printer{}}, "pegasus"},
		{"table create", &Session{Printer: &render.Printer{}}, "plain"},
		{"create", &Session{Printer: &render.Printer{Screen: terminal}}, "plain"},
		{"create", &Session{Printer: &render.Printer{}, Allow: func(string) error { return nil }}, "plain"},
	} {
		require.Equal(t, tc.want, (&invocation{session: tc.session, called: tc.called}).wording("plain", "pegasus"), tc.called)
	}
}
