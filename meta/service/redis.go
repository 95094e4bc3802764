package service

import (
	"fmt"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

// checkRedisDatabase returns why a table of a model cannot be a database of Redis's clients, or ""
// if it can. The catalog sees to it that the number is free.
func checkRedisDatabase(state *catalog.State, model string) string {
	switch {
	case model != "" && model != "records":
		return fmt.Sprintf("%s is for tables of the model records, and this one has the model %s", setting.RedisDatabase, model)
	case state.Settings.ReleaseLevel < catalog.RedisLevel:
		return fmt.Sprintf("%s needs release level %d: upgrade all servers, and run `cluster finalize`", setting.RedisDatabase, catalog.RedisLevel)
	}
	return ""
}
