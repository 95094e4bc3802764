package acl

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestDigestDependsOnlyOnTheReadableParts(t *testing.T) {
	digest := func(grants ...Granted) uint64 {
		rules := Rules{Users: map[string]User{"app": {Grants: grants}}}
		parts, _ := rules.ofUser("app").Parts(Read, "shop")
		return parts.Digest()
	}
	eu, us := Granted{"reader", "shop", "eu*"}, Granted{"reader", "shop", "us*"}
	assert.Equal(t, uint64(0x215e467e742d8b37), digest(eu), "copies have stored it")
	assert.Equal(t, digest(eu), digest(eu, Granted{"writer", "*", "eu*"}, Granted{"reader", "other", "us*"}))
	assert.Equal(t, digest(eu, us), digest(us, eu))
	assert.NotEqual(t, digest(eu), digest(eu, us))
	assert.Zero(t, digest(eu, Granted{"reader", "shop", ""}))
}
