package command

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/arionkv/arion/shell/cli"
)

func TestEveryListedCommandIsDescribed(t *testing.T) {
	for _, cmd := range cli.Tree(nil, nil) {
		assert.True(t, cmd.Hidden || cmd.Short != "", "%s needs an entry in nouns", cmd.Name())
	}
}
