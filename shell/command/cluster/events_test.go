package cluster

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/arionkv/arion/ops"
)

func TestAddressIsFoundInTheTextOfAnEvent(t *testing.T) {
	for _, addr := range []string{"10.0.0.1:80", "[::1]:80", "db.example:80"} {
		for _, text := range []string{"left %s.", "lost (%s)", "on a:1,%s,b:1", "%s: disk full", "from %s; done"} {
			assert.True(t, concerns(ops.Event{Text: fmt.Sprintf(text, addr)}, addr), text, addr)
			assert.False(t, concerns(ops.Event{Text: fmt.Sprintf(text, addr+"0")}, addr), text, addr)
		}
	}
}

func TestFailoverIsAnEventOfItsTable(t *testing.T) {
	e := ops.Event{Subject: "b:1", Text: "took over from a:1 as leader of load.1, users.old.0"}
	for table, want := range map[string]bool{"load": true, "users.old": true, "users": false, "oad": false, "leader": false} {
		assert.Equal(t, want, concerns(e, table), table)
	}
}
