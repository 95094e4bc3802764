package replica

import (
	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/lua"
)

// prepareLua sets the memory limit shared by the Lua interpreters of all fronts. It logs a warning if the
// linked Lua library has known bugs.
func prepareLua(memory config.Size, log *logrus.Entry) {
	lua.LimitMemory(int64(memory))
	if name, mended := lua.Release(); !mended {
		log.WithField("lua",
			name).Warn("this build uses a Lua version with known bugs; read docs/reference/platforms.md before running scripts")
	}
}
