package commands_test

import (
	"testing"

	"github.com/arionkv/arion/test/metatest"
)

type leader struct{ *metatest.Fake }

func newLeader(t *testing.T, nodes int64) *leader { return &leader{metatest.New(t, nodes)} }
