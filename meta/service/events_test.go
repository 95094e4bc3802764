package service

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

func TestConsoleLearnsWhetherToHideContents(t *testing.T) {
	l := newLeader(t, 0)
	l.says("setting hide_contents on")
	require.Equal(t, "true", l.says(hidesContentsCommand))
	l.says("setting hide_contents default")
	require.Equal(t, "false", l.says(hidesContentsCommand))
}

// The port of a client says nothing about who it is, and a Unix socket has no host.
func TestActorIsUserAndHost(t *testing.T) {
	require.Equal(t, "ann@10.0.0.1", actorName("ann", "10.0.0.1:50123"))
	require.Equal(t, "ann@::1", actorName("ann", "[::1]:50123"))
	require.Equal(t, "root", actorName("root", "@"))
}

func TestChangeOverHTTPHasAnActor(t *testing.T) {
	l, actors := newLeader(t, 1), make(chan string, 1)
	l.create("a", 1)
	l.o.Group = attributing{l, actors}
	l.request(http.MethodPost, "/meta/app/start_compaction", `{"app_name":"a"}`)
	require.Len(t, actors, 1)
	require.Regexp(t, "@192.0.2.1$", <-actors) // the address that httptest gives its requests
}

// The first field of most requests is a string, too. It must not be taken for the actor.
func TestRequestThatIsForwardedWithoutAnActorHasNone(t *testing.T) {
	l, actors := newLeader(t, 0), make(chan string, 1)
	l.o.Group = attributing{l, actors}
	l.client()(frame.RPCRenameApp+forwarded, &admin.ConfigurationRenameAppRequest{OldAppName: "a", NewAppName_: "b"}, &nothing{})
	require.Len(t, actors, 1)
	require.Empty(t, <-actors)
}
