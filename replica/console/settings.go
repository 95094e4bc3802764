package console

import (
	"fmt"
	"strconv"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/settings"
)

// maxCompactionsBound is far above what disks bear.
const maxCompactionsBound = 1000

// liveSettings returns the settings that /updateConfig may change. A change affects this node only
// and is lost at a restart.
func (c *Console) liveSettings() []*settings.Setting {
	disk, runner := c.o.Host.Disk(), c.o.Host.Compactions()
	return []*settings.Setting{
		{
			Name: "replica.disk_low_water", Kind: "size",
			Description: "writes are rejected while free disk space is below this size",
			Get:         func() string { return config.Size(disk.LowWater()).String() },
			Set: func(v string) error {
				var size config.Size
				if err := size.UnmarshalText([]byte(v)); err != nil || size < 0 {
					return fmt.Errorf("expected a size such as 512MB")
				}
				disk.SetLowWater(int64(size))
				return nil
			},
		},
		{
			Name: "replica.max_manual_compactions", Kind: "int",
			Description: "maximum number of concurrent manual compactions on this node",
			Get:         func() string { return strconv.Itoa(runner.Limit()) },
			Set: func(v string) error {
				n, err := strconv.Atoi(v)
				if err != nil || n < 0 || n > maxCompactionsBound {
					return fmt.Errorf("expected a number from 0 to %d", maxCompactionsBound)
				}
				runner.SetLimit(n)
				return nil
			},
		},
	}
}

func (c *Console) resetLogLevel(args []string) (string, error) {
	text := c.o.Config.Log.Level
	if len(args) > 0 {
		text = args[0]
	}
	if err := settings.SetLevel(c.o.Log.Logger, text); err != nil {
		return "", err
	}
	return "OK, current level is " + c.o.Log.Logger.GetLevel().String(), nil
}
