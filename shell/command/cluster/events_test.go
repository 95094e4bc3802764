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
