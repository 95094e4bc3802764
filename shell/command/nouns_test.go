package command

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestEveryListedCommandIsDescribed(t *testing.T) {
	for _, cmd := range Tree(nil, nil) {
		assert.True(t, cmd.Hidden || cmd.Short != "", "%s needs an entry in nouns", cmd.Name())
	}
}
